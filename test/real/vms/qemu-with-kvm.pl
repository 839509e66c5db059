#!/usr/bin/perl
# Fakes a KVM-enabled QEMU on a machine without KVM by running the real QEMU (qemu-real) with emulation.
# While /kvm-is-bad exists, it mimics kvm_pvm: a guest's BIOS runs, but its kernel does not.
use strict;
use warnings;
use IO::Select;
use IO::Socket::UNIX;

# Record each run of lab's probe.
system 'echo probe >> /kvm-probes' if grep { /earlyprintk/ } @ARGV;

my ($monitor, $kvm, @argv);
while (defined(my $arg = shift)) {
  $kvm = 1 if $arg eq 'kvm';
  # libvirt passes the accelerator option before the kernel options.
  if ($kvm && -e '/kvm-is-bad' && $arg =~ /^-(kernel|initrd|append)$/) { shift; next }
  $arg =~ s/^kvm$|(?<=accel=)kvm:tcg/tcg/;
  $arg =~ s/^host\b.*/max/ if @argv && $argv[-1] eq '-cpu';
  # The guest is still emulated, so it needs the kernel arguments that lab omits under KVM.
  $arg .= ' norandmaps no_timer_check' if $kvm && @argv && $argv[-1] eq '-append';
  $monitor = $1 if $arg =~ s/^unix:(.*?),/unix:$1.real,/;
  push @argv, $arg;
}
exec '/usr/bin/qemu-real', @argv unless $monitor;

# libvirt probes for KVM by starting QEMU without a VM and querying its monitor.
system('/usr/bin/qemu-real', @argv) == 0 or exit 1;
my $server = IO::Socket::UNIX->new(Local => $monitor, Listen => 1) or die $!;
exit if fork;
open $_, '+<', '/dev/null' for *STDIN, *STDOUT, *STDERR;
my $libvirt = $server->accept;
my $qemu = IO::Socket::UNIX->new(Peer => "$monitor.real");
my $both = IO::Select->new($libvirt, $qemu);
while (my @ready = $both->can_read) {
  for my $from (@ready) {
    sysread $from, my $text, 1 << 20 or exit;
    $text =~ s/"enabled": false/"enabled": true/g;
    $text =~ s/"name":"host"/"name":"max"/g;
    syswrite $from == $qemu ? $libvirt : $qemu, $text;
  }
}

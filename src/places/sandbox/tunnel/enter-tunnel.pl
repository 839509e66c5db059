#!/usr/bin/perl
# Usage: enter-tunnel.pl ADDRESS HOSTS_FILE SERVER COMMAND…
# The local end of a tunnel. Runs COMMAND in a new network namespace that has the address ADDRESS, and whose only route
# leads to SERVER, a shell command that runs serve-tunnel.pl. HOSTS_FILE replaces /etc/hosts there. For a regular user,
# this takes a user namespace, in which COMMAND is root.
use strict;
use warnings;
use IPC::Open2;
require "../../../hosts/namespaces/system-calls.pl";
require "./tun-device.pl";

my ($CLONE_NEWNS, $CLONE_NEWUSER, $CLONE_NEWNET) = (0x20000, 0x10000000, 0x40000000);
my ($MS_BIND, $MS_REC, $MS_SLAVE) = (0x1000, 0x4000, 0x80000);
my ($address, $hosts_file, $server, @command) = @ARGV;
my ($uid, $gid) = ($>, $) + 0);

sub write_process_file {
  my ($name, $text) = @_;
  open my $file, ">", "/proc/self/$name" or die "/proc/self/$name: $!\n";
  syswrite $file, $text or die "/proc/self/$name: $!\n";
}

sub mount {
  my ($source, $target, $type, $flags) = @_;
  system_call("mount", $source, $target, $type, $flags, 0) == 0 or die "cannot mount $target: $!\n";
}

# ssh must start outside the namespace, which has no other way to the sandbox's machine.
my $server_pid = open2(my $input, my $output, "sh", "-c", "exec $server");
(<$input> // "") eq "ready\n" or die "the sandbox host did not open its end\n";

system_call("unshare", $CLONE_NEWNS | $CLONE_NEWNET | ($uid ? $CLONE_NEWUSER : 0)) == 0 or die "unshare: $!\n";
if ($uid) {
  write_process_file("setgroups", "deny");
  write_process_file("gid_map",   "0 $gid 1");
  write_process_file("uid_map",   "0 $uid 1");
}
mount("none", "/", "none", $MS_REC | $MS_SLAVE);
mount($hosts_file, "/etc/hosts", "none", $MS_BIND);
# In a user namespace, root's files belong to nobody, and ssh refuses to start if it has to include one.
mount("tmpfs", "/etc/ssh/ssh_config.d", "tmpfs", 0) if $uid && -d "/etc/ssh/ssh_config.d";

# On Debian, a regular user's PATH omits ip(8).
$ENV{PATH} .= ":/usr/sbin:/sbin";
my ($device, $name) = create_tun_device();
run_or_die(qw(ip link set), $_, "up") for "lo", $name;
run_or_die(qw(ip address add), $address, "dev", $name);
run_or_die(qw(ip route add default dev), $name);

my @relays = start_relays($device, $input, $output);
exit_with_first_child($server_pid, @relays, start_child(sub { exec @command or die "$command[0]: $!\n" }));

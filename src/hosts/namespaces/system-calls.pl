#!/usr/bin/perl
# Makes Linux system calls by name, as in `system_call("umount2", $path, 0)`. Perl's own syscall.ph is not available
# on minimal installations.
use strict;
use warnings;

# Each row holds the x86_64 and arm64 values, taken from Linux's asm/unistd_64.h, asm-generic/unistd.h and
# asm/fcntl.h. Add any new system call or open(2) flag here.
my %linux_constants = (
  close             => [3,         57],
  exit_group        => [231,       94],
  faccessat         => [269,       48],
  inotify_add_watch => [254,       27],
  inotify_init1     => [294,       26],
  keyctl            => [250,       219],
  mknodat           => [259,       33],
  mount             => [165,       40],
  mount_setattr     => [442,       442],
  move_mount        => [429,       429],
  open_tree         => [428,       428],
  openat2           => [437,       437],
  pivot_root        => [155,       41],
  sethostname       => [170,       161],
  setns             => [308,       268],
  umount2           => [166,       39],
  unshare           => [272,       97],
  O_NOFOLLOW        => [0400000,   0100000],
  O_PATH            => [010000000, 010000000],
);

# Read the architecture from perl's ELF header (e_machine in elf(5)), because a 64-bit kernel can run a 32-bit perl.
# The Config module would also work, but it doubles perl's startup time.
my $architecture_column = do {
  my ($EM_X86_64, $EM_AARCH64) = (62, 183);
  my %columns = ($EM_X86_64 => 0, $EM_AARCH64 => 1);
  open my $perl, "<", "/proc/self/exe" or die "/proc/self/exe: $!\n";
  read $perl, my $header, 20 or die "/proc/self/exe: $!\n";
  $columns{ unpack "x18 v", $header } // die "perl is built for neither x86_64 nor arm64\n";
};

# Returns a system call's number or a flag's value on this architecture.
sub linux_constant {
  my ($name) = @_;
  return $linux_constants{$name}[$architecture_column] // die "system-calls.pl does not define $name\n";
}

# Passes numbers by value and strings by address. Returns the call's result, or -1 with the error in $!.
sub system_call {
  my ($name, @arguments) = @_;
  return syscall linux_constant($name), @arguments;
}

#!/usr/bin/perl
# Drops the user's session state before a process enters a sandbox, where root could otherwise use its open files
# and Kerberos tickets. Requires system-calls.pl.
sub forget_login {
  # Close all file descriptors above stderr (close(2)).
  opendir my $files, "/proc/self/fd" or die "/proc/self/fd: $!\n";
  syscall number_of("close"), $_ + 0 for grep { $_ > 2 } readdir $files;
  # Join an empty session keyring (keyctl(2)). Exceeding the quota (EDQUOT, 122) is fatal because the old keyring
  # would remain. Other errors mean that this kernel or container does not support keyrings.
  syscall(number_of("keyctl"), 1, 0) < 0 && $! == 122 and die "no keyring: $!\n";
}

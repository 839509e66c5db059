#!/usr/bin/perl
# The including script must first include system-calls.pl.
use strict;
use warnings;

# Drops the user's session state before a process enters a sandbox, where root could otherwise use its open files
# and Kerberos tickets.
sub drop_session_state {
  my ($KEYCTL_JOIN_SESSION_KEYRING, $EDQUOT) = (1, 122);

  # Close all file descriptors above stderr.
  opendir my $descriptors, "/proc/self/fd" or die "/proc/self/fd: $!\n";
  system_call("close", $_ + 0) for grep { /^\d+$/ && $_ > 2 } readdir $descriptors;

  # Join an empty session keyring (keyctl(2)). Exceeding the quota is fatal because the old keyring would remain.
  # Other errors mean that this kernel or container does not support keyrings.
  my $keyring = system_call("keyctl", $KEYCTL_JOIN_SESSION_KEYRING, 0);
  die "no keyring: $!\n" if $keyring < 0 && $! == $EDQUOT;
}

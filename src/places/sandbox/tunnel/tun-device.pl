#!/usr/bin/perl
# What both ends of a tunnel do: create a TUN device (Linux's networking/tuntap.rst) and relay its packets over a
# stream, on which each packet follows its 16-bit length.
use strict;
use warnings;

# Creates a TUN device, which disappears when the last process closes it. Returns its handle and its name.
sub create_tun_device {
  my ($TUNSETIFF, $IFF_TUN, $IFF_NO_PI) = (0x400454ca, 0x0001, 0x1000);
  open my $device, "+<:raw", "/dev/net/tun" or die "/dev/net/tun: $!\n";
  my $request = pack "Z16 s x22", "tunnel%d", $IFF_TUN | $IFF_NO_PI;
  ioctl $device, $TUNSETIFF, $request or die "cannot create a TUN device: $!\n";
  return ($device, unpack "Z16", $request);
}

sub run_or_die {
  system(@_) == 0 or die "@_ failed\n";
}

# Runs a function in a child process, and returns the child's PID.
sub start_child {
  my ($work) = @_;
  my $pid = fork // die "fork: $!\n";
  return $pid if $pid;
  $work->();
  exit;
}

# Starts one process for each direction, so that a full stream never blocks the other. Returns their PIDs.
sub start_relays {
  my ($device, $input, $output) = @_;
  my $send = sub {
    select $output;
    $| = 1;
    while (sysread $device, my $packet, 65535) { print pack "n/a*", $packet or last }
  };
  my $receive = sub {
    while (read($input, my $length, 2) == 2) {
      read $input, my $packet, unpack "n", $length;
      # The kernel may drop a packet, as any network does.
      syswrite $device, $packet;
    }
  };
  return map { start_child($_) } $send, $receive;
}

# Waits until one of the children exits, stops the others, and exits like the first.
sub exit_with_first_child {
  my @children = @_;
  my $first = wait;
  my $status = $? & 127 ? 128 + ($? & 127) : $? >> 8;
  kill "TERM", grep { $_ != $first } @children;
  exit $status;
}

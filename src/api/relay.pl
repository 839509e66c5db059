#!/usr/bin/perl
# Usage: relay.pl ADDRESS PORT
# Connects stdin and stdout to a TCP port. Before any data, prints `.` for each unanswered connection attempt and
# `+` on success. If it cannot connect, it prints the reason to stderr and fails.
# Data is framed as a 32-bit length followed by that many bytes. An empty frame closes its direction cleanly; any
# other EOF is a reset. socat(1) and `ssh -W` would turn a reset into a clean close, since pipes have only one kind
# of EOF. Must run on Perl 5.8.
use IO::Socket::INET;
my ($address, $port) = @ARGV;
$| = 1;
$SIG{PIPE} = "IGNORE";

# A virtual IP is unassigned during failover, and its server starts a moment later. So once an attempt has gone
# unanswered, retry refused connections too.
my ($end, $socket, $isMoving) = (time + 30);
until ($socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Proto => "tcp", Timeout => 3)) {
  $isMoving ||= !$!{ECONNREFUSED};
  $isMoving && time < $end or die "$!\n";
  print "." or exit 1;
  select undef, undef, undef, 0.2;
}
print "+";

# Send the server a reset no matter how this program exits (see socket(7)).
setsockopt $socket, SOL_SOCKET, SO_LINGER, pack "ii", 1, 0;
# Option 1 is TCP_NODELAY. The client has already decided how to batch its data.
setsockopt $socket, 6, 1, 1;
$_->blocking(0) for $socket, \*STDOUT;
my ($frames, $toServer, $toLab, $clientEnded, $serverEnded, $wasReset) = ("", "", "");

sub set_of { my $bits = ""; vec($bits, fileno $_, 1) = 1 for @_; $bits }

# Consumes the next frame from lab, if it is complete.
sub next_frame {
  my $length = unpack "N", $frames;
  return if length $frames < 4 || length $frames < 4 + $length;
  $toServer = substr substr($frames, 0, 4 + $length, ""), 4;
  return if $length > 0;
  $clientEnded = 1;
  shutdown $socket, 1 or $wasReset = 1;
}

# Data that the server sent before a reset is still delivered.
sub read_server {
  my $count = sysread $socket, my $bytes, 65536;
  return if !defined $count && $!{EAGAIN};
  exit 1 if !$count && ($wasReset || !defined $count);
  ($toLab, $serverEnded) = (pack("N/a*", $bytes), $count == 0);
}

until ($clientEnded && $serverEnded && $toLab eq "" && !$wasReset) {
  exit 1 if $wasReset && $serverEnded && $toLab eq "";
  my $readable = set_of(($toServer eq "" ? \*STDIN : ()), ($toLab eq "" && !$serverEnded ? $socket : ()));
  my $writable = set_of(($toLab ne "" ? \*STDOUT : ()), ($toServer ne "" && !$wasReset ? $socket : ()));
  select($readable, $writable, undef, undef) > 0 or next;
  sysread STDIN, $frames, 65536, length $frames or exit 1 if vec $readable, fileno STDIN, 1;
  read_server() if vec $readable, fileno $socket, 1;
  if (vec $writable, fileno STDOUT, 1) {
    my $count = syswrite STDOUT, $toLab;
    exit 1 if !defined $count && !$!{EAGAIN};
    substr $toLab, 0, $count || 0, "";
  }
  if (vec $writable, fileno $socket, 1) {
    my $count = syswrite $socket, $toServer;
    $wasReset = 1 if !defined $count && !$!{EAGAIN};
    substr $toServer, 0, $count || 0, "";
  }
  next_frame() if $toServer eq "" && !$clientEnded;
}
setsockopt $socket, SOL_SOCKET, SO_LINGER, pack "ii", 0, 0;

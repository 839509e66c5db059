#!/usr/bin/perl
# Usage: relay.pl ADDRESS PORT
# Connects stdin and stdout with a TCP port. Before the data, stdout gets a `.` for each attempt that had no answer, and
# then a `+`. If the program cannot connect, it prints the reason on stderr, and fails.
# The data go in frames: a length of 32 bits, and as many bytes. An empty frame is the clean end of its direction. Any
# other end is a reset. socat(1) and `ssh -W` would make a clean end of that, because a pipe has only one kind of end.
use IO::Socket::INET;
my ($address, $port) = @ARGV;
$| = 1;
$SIG{PIPE} = "IGNORE";

# Nobody has a floating address while it moves, and its server starts a moment later. So after one attempt without an
# answer, the program also tries again if the port is closed.
my ($end, $socket, $isMoving) = (time + 30);
until ($socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Proto => "tcp", Timeout => 3)) {
  $isMoving ||= !$!{ECONNREFUSED};
  $isMoving && time < $end or die "$!\n";
  print "." or exit 1;
  select undef, undef, undef, 0.2;
}
print "+";

# With this option, the server gets a reset however this program ends (socket(7)).
setsockopt $socket, SOL_SOCKET, SO_LINGER, pack "ii", 1, 0;
# 1 is TCP_NODELAY. The client has decided already which bytes go together.
setsockopt $socket, 6, 1, 1;
$_->blocking(0) for $socket, \*STDOUT;
my ($frames, $toServer, $toLab, $clientEnded, $serverEnded, $wasReset) = ("", "", "");

sub set_of { my $bits = ""; vec($bits, fileno $_, 1) = 1 for @_; $bits }

# Takes the next frame of lab, if it is complete.
sub next_frame {
  my $length = unpack "N", $frames;
  return if length $frames < 4 || length $frames < 4 + $length;
  $toServer = substr substr($frames, 0, 4 + $length, ""), 4;
  return if $length > 0;
  $clientEnded = 1;
  shutdown $socket, 1 or $wasReset = 1;
}

# What the server has sent before a reset still arrives.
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
    substr $toLab, 0, syswrite(STDOUT, $toLab) // ($!{EAGAIN} ? 0 : exit 1), "";
  }
  if (vec $writable, fileno $socket, 1) {
    my $count = syswrite $socket, $toServer;
    $wasReset = 1 if !defined $count && !$!{EAGAIN};
    substr $toServer, 0, $count // 0, "";
  }
  next_frame() if $toServer eq "" && !$clientEnded;
}
setsockopt $socket, SOL_SOCKET, SO_LINGER, pack "ii", 0, 0;

#!/usr/bin/perl
# Usage: relay.pl ADDRESS PORT
# Connects stdin and stdout with a TCP port. Before the data, stdout gets a `.` for each attempt that had no answer, and
# then a `+`. If the program cannot connect, it prints the reason on stderr, and fails.
use IO::Socket::INET;
my ($address, $port) = @ARGV;
$| = 1;

# Nobody has a floating address while it moves, and its server starts a moment later. So after one attempt without an
# answer, the program also tries again if the port is closed.
my ($end, $socket, $isMoving) = (time + 30);
until ($socket = IO::Socket::INET->new(PeerAddr => $address, PeerPort => $port, Proto => "tcp", Timeout => 3)) {
  $isMoving ||= !$!{ECONNREFUSED};
  $isMoving && time < $end or die "$!\n";
  print ".";
  select undef, undef, undef, 0.2;
}
print "+";

sub copy {
  my ($from, $to) = @_;
  while (sysread $from, my $bytes, 65536) { print $to $bytes or last }
}

my $parent = $$;
my $child = fork // die "fork: $!\n";
$SIG{PIPE} = "IGNORE";
if ($child == 0) {
  copy(\*STDIN, $socket);
  shutdown $socket, 1;
  # The server may still answer. select(2) reports stdout as readable when lab has closed it.
  vec(my $stdout = "", fileno STDOUT, 1) = 1;
  select $stdout, undef, undef, undef;
  kill TERM => $parent;
  exit;
}
copy($socket, \*STDOUT);
kill TERM => $child;
waitpid $child, 0;

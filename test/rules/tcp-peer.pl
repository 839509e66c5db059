#!/usr/bin/perl
# Usage: tcp-peer.pl (listen | connect ADDRESS) PORT DEED…
# One end of a TCP connection. It prints its port if it listens, and then a line for each deed that sees something.
#   send   1 MB                  greet  1 byte          hear    that byte
#   drain  read to the end       shut   its direction   close   both directions
#   reset  the connection        die    by SIGKILL      insist  send until that fails
#   unread wait until there is something to read
use IO::Socket::INET;
($|, $SIG{PIPE}) = (1, "IGNORE");
my $socket;
if (shift eq "listen") {
  my $listener = IO::Socket::INET->new(Listen => 1, LocalPort => shift, ReuseAddr => 1) or die "$!\n";
  print $listener->sockport, "\n";
  $socket = $listener->accept;
} else {
  $socket = IO::Socket::INET->new(PeerAddr => shift, PeerPort => shift) or die "$!\n";
}
my %deeds = (
  send => sub { print $socket "x" x 1_000_000 or print "cannot send\n" },
  greet => sub { syswrite $socket, "x" },
  hear => sub { print "heard\n" if sysread $socket, my $byte, 1 },
  drain => sub {
    my ($sum, $count) = (0);
    $sum += $count while $count = sysread $socket, my $bytes, 65536;
    print "$sum bytes, then ", defined $count ? "the end" : "a reset", "\n";
  },
  shut => sub { shutdown $socket, 1 },
  close => sub { close $socket },
  reset => sub { setsockopt $socket, SOL_SOCKET, SO_LINGER, pack "ii", 1, 0; close $socket },
  die => sub { kill KILL => $$ },
  insist => sub { select undef, undef, undef, 0.01 while syswrite $socket, "x"; print "cannot send\n" },
  unread => sub { vec(my $set = "", fileno $socket, 1) = 1; select $set, undef, undef, undef },
);
$deeds{$_}->() for @ARGV;

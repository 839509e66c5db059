#!/usr/bin/perl
# Usage: tcp-peer.pl (listen | connect ADDRESS) PORT ACTION…
# One end of a TCP connection. Prints its port if listening, then what each action observes.
#   send    send 1 MB             greet   send 1 byte       hear    read 1 byte
#   drain   read until EOF        shut    half-close        close   close the socket
#   reset   send RST              die     raise SIGKILL     insist  send until a write fails
#   unread  wait for data without reading it
use strict;
use warnings;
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
my %actions = (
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
$actions{$_}->() for @ARGV;

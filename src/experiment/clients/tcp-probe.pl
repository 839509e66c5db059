#!/usr/bin/perl
# Usage: tcp-probe.pl ADDRESS:PORT...
# Connects to each endpoint ten times a second, without waiting for earlier attempts, until stdin closes. Prints
# `ENDPOINT START END ok|failed` for each attempt, in milliseconds since the program started.
use strict;
use warnings;
use IO::Handle;
use IO::Select;
use POSIX ();
use Socket;

my $interval_ms = 100;
my $timeout_ms = 2000;

# perl-base lacks Time::HiRes, but times(2) is a monotonic clock with a resolution of 10 ms.
my $ms_per_tick = 1000 / POSIX::sysconf(POSIX::_SC_CLK_TCK());
my ($first_tick) = POSIX::times();

sub now {
  my ($tick) = POSIX::times();
  return ($tick - $first_tick) * $ms_per_tick;
}

my $input = IO::Select->new(\*STDIN);
my $connecting = IO::Select->new;
my (%endpoints, %start_times);

sub finish {
  my ($socket, $is_connected) = @_;
  my $result = $is_connected ? "ok" : "failed";
  printf "%s %d %d %s\n", delete $endpoints{$socket}, delete $start_times{$socket}, now(), $result;
  $connecting->remove($socket);
  close $socket;
}

sub start {
  my ($endpoint) = @_;
  my ($address, $port) = split /:/, $endpoint;
  socket my $socket, PF_INET, SOCK_STREAM, 0 or die "cannot create a socket: $!\n";
  $socket->blocking(0);
  $endpoints{$socket} = $endpoint;
  $start_times{$socket} = now();
  $connecting->add($socket);
  my $is_connected = connect $socket, sockaddr_in($port, inet_aton($address));
  finish($socket, $is_connected) if $is_connected || !$!{EINPROGRESS};
}

STDOUT->autoflush(1);
my $next_start = 0;
while (1) {
  if (now() >= $next_start) {
    start($_) for @ARGV;
    $next_start = now() + $interval_ms;
  }
  my $wait_ms = $next_start - now();
  my ($readable, $writable) = IO::Select->select($input, $connecting, undef, $wait_ms > 0 ? $wait_ms / 1000 : 0);
  exit if $readable && @$readable;
  # A socket also becomes writable when its connection fails, but then it has no peer.
  finish($_, defined getpeername $_) for @{ $writable || [] };
  finish($_, 0) for grep { now() - $start_times{$_} > $timeout_ms } $connecting->handles;
}

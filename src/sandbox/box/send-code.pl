#!/usr/bin/perl
# Usage: send-code.pl PIPE CODE
# Writes the exit code into the pipe of a request. Root in a box can put any file or link there instead, so the program
# writes only to a pipe, and follows no link. It tries for 5 s, because fence_box opens its pipe after its request.
use Fcntl;
my ($pipe, $code) = @ARGV;
for (1 .. 50) {
  if (sysopen my $out, $pipe, O_WRONLY | O_NOFOLLOW | O_NONBLOCK) {
    syswrite $out, "$code\n" if -p $out;
    last;
  }
  last unless $!{ENXIO};
  select undef, undef, undef, 0.1;
}

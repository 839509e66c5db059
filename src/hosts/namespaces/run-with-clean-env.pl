#!/usr/bin/perl
# Usage: run-with-clean-env.pl NAME=VALUE… COMMAND…
# Runs COMMAND with only the given environment variables. Unlike `env -i`, it looks up the program in the old PATH,
# because the new PATH is meant for the sandbox.
use strict;
use warnings;
require "./system-calls.pl";
require "./drop-session-state.pl";

drop_session_state();
my @old_path = split /:/, $ENV{PATH} // "";
%ENV = ();
while (my ($name, $value) = $ARGV[0] =~ /^(\w+)=(.*)/s) {
  $ENV{$name} = $value;
  shift @ARGV;
}
my ($program) = grep { -f && -x } map { "$_/$ARGV[0]" } @old_path;
die "$ARGV[0]: not found\n" if !defined $program;
exec {$program} @ARGV or die "$program: $!\n";

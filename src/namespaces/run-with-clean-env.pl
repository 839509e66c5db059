#!/usr/bin/perl
# Usage: run-with-clean-env.pl NAME=VALUE… COMMAND…
# Runs COMMAND with only the given environment variables. Unlike `env -i`, it looks up the program in the old PATH,
# because the new PATH is meant for the sandbox.
require "./system-calls.pl";
require "./drop-session-state.pl";
forget_login();
my @directories = split /:/, $ENV{PATH};
%ENV = ();
$ENV{$1} = $2, shift while $ARGV[0] =~ /^(\w+)=(.*)/s;
my ($program) = grep { -f && -x } map { "$_/$ARGV[0]" } @directories or die "$ARGV[0]: not found\n";
exec $program @ARGV or die "$program: $!\n";

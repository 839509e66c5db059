#!/usr/bin/perl
# Usage: probe-limits.pl INSTANCES WATCHES PROCESSES
# Tries to allocate this many inotify instances, inotify watches and processes, releases them, and prints how many
# of each it obtained. Probing is necessary because a user cannot see what the other users in their containers have
# allocated (inotify(7)).
use strict;
use warnings;
require "../../../hosts/namespaces/system-calls.pl";

my ($IN_DELETE_SELF, $IN_DONT_FOLLOW) = (0x400, 0x2000000);
my ($wanted_instances, $wanted_watches, $wanted_processes) = @ARGV;

# Returns the file descriptor of each new instance.
sub create_instances {
  my @instances;
  while (@instances < $wanted_instances) {
    my $instance = system_call("inotify_init1", 0);
    last if $instance < 0;
    push @instances, $instance;
  }
  return @instances;
}

# Makes each instance watch the files in /usr/bin. Returns how many watches it took to reach the limit, or the wanted
# number if the limit was not reached.
sub count_available_watches {
  my @instances = @_;
  opendir my $directory, "/usr/bin" or die "/usr/bin: $!\n";
  my @files = map { "/usr/bin/$_" } readdir $directory;
  my $count = 0;
  for my $instance (@instances) {
    for my $file (@files) {
      return $count if $count == $wanted_watches;
      # IN_DONT_FOLLOW gives two symlinks to the same file separate watches.
      my $watch = system_call("inotify_add_watch", $instance, $file, $IN_DELETE_SELF | $IN_DONT_FOLLOW);
      return $count if $watch < 0 && $!{ENOSPC};
      $count++ if $watch >= 0;
    }
  }
  return $wanted_watches;
}

# Each child exits at once. A zombie uses no memory, but counts towards the limit until it is reaped.
sub count_available_processes {
  my $count = 0;
  while ($count < $wanted_processes) {
    my $child = fork // last;
    system_call("exit_group", 0) if $child == 0;
    $count++;
  }
  1 while wait > 0;
  return $count;
}

my @instances = create_instances();
my $watch_count = count_available_watches(@instances);
system_call("close", $_) for @instances;
printf "%d %d %d\n", scalar @instances, $watch_count, count_available_processes();

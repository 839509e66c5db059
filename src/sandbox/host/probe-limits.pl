#!/usr/bin/perl
# Usage: probe-limits.pl INSTANCES WATCHES PROCESSES
# Tries to allocate this many inotify instances, inotify watches and processes, releases them, and prints how many
# of each it obtained. Probing is necessary because a user cannot see what the other users in their containers have
# allocated (inotify(7)).
require "../../namespaces/system-calls.pl";
my ($instances, $watches, $processes) = @ARGV;
my ($inotifyInit, $addWatch, $close, $exit) =
  map { number_of($_) } qw(inotify_init1 inotify_add_watch close exit_group);
my $onDelete = 0x400;

# Each descriptor is an instance.
my @descriptors;
while (@descriptors < $instances) {
  my $descriptor = syscall $inotifyInit, 0;
  last if $descriptor < 0;
  push @descriptors, $descriptor;
}

# An instance has one watch for each file. Only ENOSPC (28) means that the limit is reached.
opendir my $directory, "/usr/bin" or die "/usr/bin: $!\n";
my @files = map { "/usr/bin/$_" } readdir $directory;
my ($gotWatches, $hasRoom) = (0, 1);
WATCH: for my $descriptor (@descriptors) {
  for my $file (@files) {
    last WATCH if $gotWatches == $watches;
    # IN_DONT_FOLLOW gives two symlinks to the same file separate watches.
    if (syscall($addWatch, $descriptor, $file, $onDelete | 0x2000000) >= 0) { $gotWatches++ }
    elsif ($! == 28) { $hasRoom = 0; last WATCH }
  }
}
syscall $close, $_ for @descriptors;

# A zombie uses no memory but counts towards the limit until it is reaped.
my $gotProcesses = 0;
while ($gotProcesses < $processes) {
  my $child = fork // last;
  syscall $exit, 0 if $child == 0;
  $gotProcesses++;
}
1 while wait > 0;
printf "%d %d %d\n", scalar @descriptors, $hasRoom ? $watches : $gotWatches, $gotProcesses;

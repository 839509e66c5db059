#!/usr/bin/perl
# Usage: mount-shares.pl LIST GUEST [ROOT]
# Mounts host directories in a container, and unmounts any left over from a previous run. Each line of the file LIST
# starts with a directory and its mount point. The active mounts are recorded in the file LIST.GUEST.
# If the container has not booted yet, ROOT is its root directory.
use strict;
use warnings;
use Cwd ();
use File::Glob ();
require "../../../steps/mounts/detached-mounts.pl";

my $MNT_DETACH = 2;
my ($list_path, $guest, $root) = @ARGV;
my $record_path = "$list_path.$guest";

# Returns no lines if the file does not exist.
sub read_lines {
  my ($path) = @_;
  open my $file, "<", $path or return;
  return <$file>;
}

sub resolve_symlinks {
  my ($path) = @_;
  return Cwd::abs_path($path) // "";
}

# Returns DEVICE:INODE.
sub identify_file {
  my ($path) = @_;
  return join ":", (stat $path)[0, 1];
}

sub get_mount_point {
  my ($line) = @_;
  return (split " ", $line)[1];
}

my @wanted_lines = read_lines($list_path);
my @recorded_lines = $root ? () : read_lines($record_path);
open my $record, ">>", $record_path or die "$record_path: $!\n";
my %source_by_line;
for my $line (@wanted_lines) {
  my ($directory) = split " ", $line;
  $source_by_line{$line} = { tree => clone_mounts($directory), id => identify_file($directory) };
}

# Returns the mounts that a process sees, as hashes (proc_pid_mountinfo(5)).
sub read_mounts {
  my ($pid) = @_;
  my @mounts;
  for (read_lines("/proc/$pid/mountinfo")) {
    my ($device, $subtree, $point, $access, $peers) = /^\d+ \d+ (\S+) (\S*?)\/? (\S+) (r[wo])\S* (.*?)- / or next;
    push @mounts, { source => "$device:$subtree/", point => $point, access => $access, peers => $peers };
  }
  return @mounts;
}

# Returns whether any process has a writable copy of a mount, such as a bind mount, that would survive the unmount.
sub has_writable_copy {
  my ($mount) = @_;
  my $peer_group = $mount->{peers} =~ /shared:(\d+)/ ? $1 : "none";
  my %is_kept = map { resolve_symlinks(get_mount_point($_)) => 1 } grep { $source_by_line{$_} } @recorded_lines;
  my %pid_by_namespace;
  for my $pid (map { m{(\d+)$} } glob "/proc/[0-9]*") {
    my $namespace = readlink "/proc/$pid/ns/mnt" or next;
    $pid_by_namespace{$namespace} = $pid;
  }
  my $main_namespace = readlink "/proc/1/ns/mnt";
  for my $namespace (keys %pid_by_namespace) {
    for my $other (read_mounts($pid_by_namespace{$namespace})) {
      next if $other->{access} eq "ro" || $is_kept{ $other->{point} };
      next if index($other->{source}, $mount->{source}) != 0;
      # Unmounting a shared mount propagates to the services' namespaces (mount_namespaces(7)).
      my $follows_unmount = $namespace eq $main_namespace || $other->{peers} =~ /:$peer_group /;
      return 1 if $other->{point} ne $mount->{point} || !$follows_unmount;
    }
  }
  return 0;
}

# Processes could keep writing after a lazy unmount, so writable mounts need a real one.
sub unmount {
  my ($point) = @_;
  my ($mount) = reverse grep { $_->{point} eq resolve_symlinks($point) } read_mounts(1);
  my $is_writable = $mount && $mount->{access} eq "rw";
  my $busy_message = "$guest still uses the writable mount $point, so it needs a restart\n";
  die $busy_message if $is_writable && has_writable_copy($mount);
  return if system_call("umount2", $point, $is_writable ? 0 : $MNT_DETACH) == 0;
  # These errors mean that the mount is already gone.
  return if $!{EINVAL} || $!{ENOENT};
  die $!{EBUSY} ? $busy_message : "umount $point: $!\n";
}

sub create_mount_point {
  my ($point) = @_;
  my $path = "";
  for my $component ($point =~ m{/[^/]+}g) {
    $path .= $component;
    next if -d $path;
    die "$path is not a directory in $guest\n" if lstat $path;
    mkdir $path or die "mkdir $path: $!\n";
  }
}

# From here on, symlinks cannot escape the container. Do not run any programs: they would come from the container.
if ($root) {
  chroot($root) && chdir("/") or die "chroot $root: $!\n";
} else {
  chomp(my $main_pid = `systemctl show --property MainPID --value container\@$guest`);
  enter_namespace(open_namespace($main_pid, "mnt"));
}

unmount(get_mount_point($_)) for grep { !$source_by_line{$_} } @recorded_lines;

umask 022;
truncate $record, 0 or die "$record_path: $!\n";
my $exit_code = 0;
for my $line (@wanted_lines) {
  my ($point, $source) = (get_mount_point($line), $source_by_line{$line});
  my $is_mounted = eval {
    create_mount_point($point);
    attach_mounts($source->{tree}, "$point/.") if identify_file($point) ne $source->{id};
    syswrite $record, $line or die "$record_path: $!\n";
  };
  next if $is_mounted;
  print STDERR "lab cannot mount $point: $@";
  $exit_code = 1;
}
exit $exit_code;

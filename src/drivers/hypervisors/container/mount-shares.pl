#!/usr/bin/perl
# Usage: mount-shares.pl LIST GUEST [ROOT]
# Mounts host directories in a container, and unmounts any left over from a previous run. Each line of the file LIST
# describes one mount, and starts with the directory and its mount point. A mount whose line has changed in any way is
# replaced. The lines of the active mounts are recorded in the file LIST.GUEST.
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

# Returns the mounts that a process sees, as hashes (proc_pid_mountinfo(5)).
sub read_mounts {
  my ($pid) = @_;
  my @mounts;
  for (read_lines("/proc/$pid/mountinfo")) {
    my ($device, $subtree, $point, $access, $peers) = /^\d+ \d+ (\S+) (\S*?)\/? (\S+) (r[wo])\S* (.*?)- / or next;
    push @mounts, { backing_path => "$device:$subtree/", point => $point, access => $access, peers => $peers };
  }
  return @mounts;
}

# Returns one PID for each mount namespace, as a hash keyed by the namespace.
sub list_mount_namespaces {
  my %pid_by_namespace;
  for my $pid (map { m{(\d+)$} } glob "/proc/[0-9]*") {
    my $namespace = readlink "/proc/$pid/ns/mnt" or next;
    $pid_by_namespace{$namespace} = $pid;
  }
  return %pid_by_namespace;
}

# Returns whether unmounting a mount also removes another one, which was found in the given namespace. Unmounting a
# shared mount propagates to the members of its peer group, such as a service's private copy (mount_namespaces(7)).
sub is_unmounted_along {
  my ($mount, $other, $namespace) = @_;
  return 0 if $other->{point} ne $mount->{point};
  return 1 if $namespace eq readlink "/proc/1/ns/mnt";
  my ($peer_group) = $mount->{peers} =~ /shared:(\d+)/ or return 0;
  return $other->{peers} =~ /\b(shared|master|propagate_from):$peer_group\b/ ? 1 : 0;
}

# Returns whether any process has a writable copy of a mount, such as a bind mount, that would survive the unmount.
# Ignores the mount points that lab is keeping on purpose.
sub has_writable_copy {
  my ($mount, @kept_points) = @_;
  my %is_kept = map { resolve_symlinks($_) => 1 } @kept_points;
  my %pid_by_namespace = list_mount_namespaces();
  for my $namespace (keys %pid_by_namespace) {
    for my $other (read_mounts($pid_by_namespace{$namespace})) {
      my $is_copy = index($other->{backing_path}, $mount->{backing_path}) == 0;
      next if !$is_copy || $other->{access} eq "ro" || $is_kept{ $other->{point} };
      return 1 if !is_unmounted_along($mount, $other, $namespace);
    }
  }
  return 0;
}

# Processes could keep writing after a lazy unmount, so writable mounts need a real one.
sub unmount {
  my ($point, @kept_points) = @_;
  my ($mount) = reverse grep { $_->{point} eq resolve_symlinks($point) } read_mounts(1);
  my $is_writable = $mount && $mount->{access} eq "rw";
  my $busy_message = "$guest still uses the writable mount $point, so it needs a restart\n";
  die $busy_message if $is_writable && has_writable_copy($mount, @kept_points);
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

my @wanted_lines = read_lines($list_path);
my @recorded_lines = $root ? () : read_lines($record_path);
my %is_wanted = map { $_ => 1 } @wanted_lines;

# Open the record and clone the host's directories now, because they are out of reach inside the container.
open my $record, ">>", $record_path or die "$record_path: $!\n";
my %clone_by_line;
for my $line (@wanted_lines) {
  my ($directory) = split " ", $line;
  $clone_by_line{$line} = { descriptor => clone_mounts($directory), file_id => identify_file($directory) };
}

# From here on, symlinks cannot escape the container. Do not run any programs: they would come from the container.
if ($root) {
  chroot($root) && chdir("/") or die "chroot $root: $!\n";
} else {
  chomp(my $main_pid = `systemctl show --property MainPID --value container\@$guest`);
  enter_namespace(open_namespace($main_pid, "mnt"));
}

my @kept_points = map { get_mount_point($_) } grep { $is_wanted{$_} } @recorded_lines;
unmount(get_mount_point($_), @kept_points) for grep { !$is_wanted{$_} } @recorded_lines;

umask 022;
truncate $record, 0 or die "$record_path: $!\n";
my $exit_code = 0;
for my $line (@wanted_lines) {
  my ($point, $clone) = (get_mount_point($line), $clone_by_line{$line});
  my $is_mounted = eval {
    create_mount_point($point);
    # Skip a directory that is already mounted. The trailing "/." makes Linux follow a symlink at the mount point.
    attach_mounts($clone->{descriptor}, "$point/.") if identify_file($point) ne $clone->{file_id};
    syswrite $record, $line or die "$record_path: $!\n";
  };
  next if $is_mounted;
  print STDERR "lab cannot mount $point: $@";
  $exit_code = 1;
}
exit $exit_code;

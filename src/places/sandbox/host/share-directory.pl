#!/usr/bin/perl
# Usage: share-directory.pl DIRECTORY ro|rw SANDBOX_PID TARGET [FIRST_ID COUNT]
# Mounts a directory from the user's machine at TARGET in the running sandbox, whose systemd has SANDBOX_PID.
# If lab runs as root, the sandbox occupies COUNT of the machine's user IDs, and FIRST_ID is the sandbox's own UID 0.
# Run this in a new mount namespace.
use strict;
use warnings;
require "../../../steps/mounts/detached-mounts.pl";

my ($MOUNT_ATTR_RDONLY, $MOUNT_ATTR_NODEV, $MOUNT_ATTR_IDMAP) = (1, 4, 0x100000);
# Indexes in the result of stat.
my ($STAT_MODE, $STAT_UID, $STAT_GID) = (2, 4, 5);
my ($directory, $access, $sandbox_pid, $target, $first_id, $id_count) = @ARGV;

# Starts a process in new user and mount namespaces, calls a function with its PID, and returns the result.
sub with_new_namespaces {
  my ($function) = @_;
  my $pid = open my $output, "-|", qw(unshare --user --mount sh -c), "echo; exec sleep 60" or die "unshare: $!\n";
  # The empty line shows that the namespaces exist. Otherwise, unshare(1) has printed an error.
  defined <$output> or exit 1;
  my $result = eval { $function->($pid) };
  kill KILL => $pid;
  return $result // die $@;
}

# Returns whether an ID belongs to one of the sandbox's users other than its UID 0.
sub is_unprivileged_sandbox_id {
  my ($id) = @_;
  return $id > $first_id && $id < $first_id + $id_count;
}

# Returns the directory's UID or GID. If a guest has chowned it to a sandbox user, the original owner is inferred from
# the nearest ancestor.
sub find_owner {
  my ($stat_index) = @_;
  for (my $path = $directory; $path ne ""; $path =~ s{/[^/]*$}{}) {
    my $id = (stat $path)[$stat_index];
    return $id if !is_unprivileged_sandbox_id($id);
  }
  return (stat "/")[$stat_index];
}

# The sandbox's IDs have no access to the user's files, so make the directory's owner appear as the sandbox's UID 0.
# Returns the process's user namespace, which holds the mapping.
sub map_owner_to_root {
  my ($pid) = @_;
  my %owners = (uid_map => find_owner($STAT_UID), gid_map => find_owner($STAT_GID));
  my ($first_other_id, $other_count) = ($first_id + 1, $id_count - 1);
  for my $name (keys %owners) {
    open my $map, ">", "/proc/$pid/$name" or die "$name: $!\n";
    # The columns are the ID on disk, the ID that it appears as, and the number of IDs.
    my $owner_line = "$owners{$name} $first_id 1";
    my $others_line = "$first_other_id $first_other_id $other_count";
    syswrite $map, "$owner_line\n$others_line" or die "$name: $!\n";
  }
  return open_namespace($pid, "user");
}

my $sandbox_namespace = open_namespace($sandbox_pid, "mnt");
my $tree = clone_mounts($directory);
set_mount_attributes($tree, $MOUNT_ATTR_NODEV | ($access eq "ro" ? $MOUNT_ATTR_RDONLY : 0))
  or die "mount_setattr: $!\n";
if ($first_id && !set_mount_attributes($tree, $MOUNT_ATTR_IDMAP, with_new_namespaces(\&map_owner_to_root))) {
  # Some filesystems, such as NFS and overlayfs, do not support ID mapping. Guests then have "other" permissions.
  my $reason = "$!";
  my $is_world_readable = ((stat $directory)[$STAT_MODE] & 0005) == 0005;
  die "no mapping of owners in $directory: $reason\n" if $access ne "ro" || !$is_world_readable;
}
attach_mounts($tree, $directory);

# A guest's root user could remount this read-write. To prevent that, pass it through another user namespace: Linux
# locks the attributes of inherited mounts (mount_namespaces(7)), and every copy keeps the lock.
enter_namespace(with_new_namespaces(sub { open_namespace(shift, "mnt") }));
my $locked_tree = clone_mounts($directory);
enter_namespace($sandbox_namespace);
attach_mounts($locked_tree, $target);

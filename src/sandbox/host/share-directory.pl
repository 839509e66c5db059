#!/usr/bin/perl
# Usage: share-directory.pl DIRECTORY ro|rw SANDBOX_PID TARGET [FIRST_ID COUNT]
# Mounts a directory from the machine at TARGET on the running sandbox host whose systemd has SANDBOX_PID. Root also
# passes the range of user IDs that the sandbox occupies. Run this in a new mount namespace.
use strict;
use warnings;
require "../../steps/mounts/detached-mounts.pl";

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

# Returns the directory's UID or GID. If a guest has chowned it to a sandbox user, the original owner is inferred from
# the nearest ancestor.
sub find_owner {
  my ($stat_index) = @_;
  for (my $path = $directory; $path ne ""; $path =~ s{/[^/]*$}{}) {
    my $id = (stat $path)[$stat_index];
    return $id if $id <= $first_id || $id >= $first_id + $id_count;
  }
  return (stat "/")[$stat_index];
}

# The IDs used by root's sandboxes mean nothing on the machine, so map the directory's owner to the sandbox's root.
# Returns the process's user namespace, which holds the mapping.
sub map_owner_to_root {
  my ($pid) = @_;
  my %owners = (uid_map => find_owner($STAT_UID), gid_map => find_owner($STAT_GID));
  my ($first_other_id, $other_count) = ($first_id + 1, $id_count - 1);
  for my $name (keys %owners) {
    open my $map, ">", "/proc/$pid/$name" or die "$name: $!\n";
    syswrite $map, "$owners{$name} $first_id 1\n$first_other_id $first_other_id $other_count" or die "$name: $!\n";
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

# Root in a guest could remount this read-write. To prevent that, pass it through another user namespace: Linux
# locks the attributes of inherited mounts (mount_namespaces(7)), and every copy keeps the lock.
enter_namespace(with_new_namespaces(sub { open_namespace(shift, "mnt") }));
my $locked_tree = clone_mounts($directory);
enter_namespace($sandbox_namespace);
attach_mounts($locked_tree, $target);

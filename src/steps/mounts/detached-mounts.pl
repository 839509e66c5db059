#!/usr/bin/perl
# Helpers for moving a mount between mount namespaces. A detached mount exists only as a file descriptor.
use strict;
use warnings;
require "../../hosts/namespaces/system-calls.pl";

my ($AT_FDCWD, $AT_EMPTY_PATH, $AT_RECURSIVE) = (-100, 0x1000, 0x8000);
my ($OPEN_TREE_CLONE, $MOVE_MOUNT_F_EMPTY_PATH) = (1, 4);

# Returns the file descriptor of a detached copy of the mounts at a path (open_tree(2)).
sub clone_mounts {
  my ($path) = @_;
  my $tree = system_call("open_tree", $AT_FDCWD, $path, $OPEN_TREE_CLONE | $AT_RECURSIVE);
  die "$path: $!\n" if $tree < 0;
  return $tree;
}

# Attaches a detached copy at a path whose last component is not a symlink (move_mount(2)).
sub attach_mounts {
  my ($tree, $path) = @_;
  system_call("move_mount", $tree, "", $AT_FDCWD, $path, $MOVE_MOUNT_F_EMPTY_PATH) == 0 or die "$path: $!\n";
}

# Sets attributes on all mounts in a detached copy (mount_setattr(2)). An ID-mapped mount also needs an open user
# namespace. Returns true on success.
sub set_mount_attributes {
  my ($tree, $attributes, $user_namespace) = @_;
  my $mount_attr = pack "Q4", $attributes, 0, 0, $user_namespace ? fileno $user_namespace : 0;
  return system_call("mount_setattr", $tree, "", $AT_EMPTY_PATH | $AT_RECURSIVE, $mount_attr, length $mount_attr) == 0;
}

# Opens a process's "mnt" or "user" namespace.
sub open_namespace {
  my ($pid, $type) = @_;
  open my $namespace, "<", "/proc/$pid/ns/$type" or die "/proc/$pid/ns/$type: $!\n";
  return $namespace;
}

# Enters an open mount namespace. All paths and symlinks then resolve against its root directory.
sub enter_namespace {
  my ($namespace) = @_;
  system_call("setns", fileno $namespace, 0) == 0 or die "setns: $!\n";
}

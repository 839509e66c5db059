#!/usr/bin/perl
# Usage: share-directory.pl DIRECTORY ACCESS LEADER TARGET [FIRST_ID COUNT]
# Mounts a directory from the machine at TARGET on the running sandbox host whose systemd has PID LEADER. ACCESS is
# ro or rw. Root also passes the sandbox's ID range. Run this in a new mount namespace.
require "../../steps/mounts/detached-mounts.pl";
my ($directory, $access, $leader, $target, $firstId, $count) = @ARGV;
my ($readOnly, $noDevices, $mapsIds) = (1, 4, 0x100000);

# Starts a process in new user and mount namespaces, calls a function with its PID, and returns the result.
sub in_new_namespaces {
  my $pid = open my $output, "-|", qw(unshare --user --mount sh -c), "echo; exec sleep 60" or die "unshare: $!\n";
  defined <$output> or exit 1;
  my $result = eval { $_[0]->($pid) };
  kill KILL => $pid;
  $result // die $@;
}

# Returns the directory's UID (field 4) or GID (field 5). If a guest has chowned it to a sandbox user, the original
# owner is inferred from the nearest ancestor.
sub owner {
  my ($field, $path) = ($_[0], $directory);
  $path =~ s{/[^/]*$}{} while $path && (stat $path)[$field] > $firstId && (stat _)[$field] < $firstId + $count;
  (stat "$path/")[$field];
}

# The IDs used by root's sandboxes mean nothing on the machine, so map the directory's owner to the sandbox's root.
sub owner_as_root {
  my ($pid) = @_;
  my %owners = (uid_map => owner(4), gid_map => owner(5));
  for my $name (keys %owners) {
    open my $map, ">", "/proc/$pid/$name" or die "$name: $!\n";
    my $others = $firstId + 1;
    syswrite $map, "$owners{$name} $firstId 1\n$others $others " . ($count - 1) or die "$name: $!\n";
  }
  namespace_of($pid, "user");
}

my $box = namespace_of($leader, "mnt");
my $tree = detached($directory);
set_attributes($tree, $noDevices | ($access eq "ro" ? $readOnly : 0)) or die "mount_setattr: $!\n";
if ($firstId && !set_attributes($tree, $mapsIds, in_new_namespaces(\&owner_as_root))) {
  # Some filesystems, such as NFS and overlayfs, do not support ID mapping. Guests then have "other" permissions.
  my $why = "$!";
  $access eq "ro" && ((stat $directory)[2] & 5) == 5 or die "no mapping of owners in $directory: $why\n";
}
attach($tree, $directory);

# Root in a guest could remount this read-write. To prevent that, pass it through another user namespace: Linux
# locks the attributes of inherited mounts (mount_namespaces(7)), and every copy keeps the lock.
enter(in_new_namespaces(sub { namespace_of($_[0], "mnt") }));
my $locked = detached($directory);
enter($box);
attach($locked, $target);

#!/usr/bin/perl
# Usage: gather-mounts.pl MARKER [FROM TO]… -- COMMAND…
# The first stage of booting an instance. Mounts everything that it needs from the machine under ./machine, then runs
# COMMAND, which leads to boot.pl. This stage is separate because, when lab runs as root, COMMAND first drops root's
# privileges, and could then no longer open root's directories or some devices.
#   MARKER    unused, except that lab finds the process by this argument
#   FROM TO   a path on the machine, and the path at which the instance will see it
# Runs in the instance's directory. The variable IS_CONTAINER is set for a container.
#
# An "instance" is either a sandbox host, which runs on the user's computer, or a container, which runs on a sandbox
# host. Both boot the same way. The "machine" is whichever system the instance runs on. An instance's directory holds:
#   host/root   the base image: its read-only root filesystem
#   layers/N    further read-only layers
#   changes     its writable layer
#   machine/    the staging area, which gather-mounts.pl fills from the machine for boot.pl: `system` (the base image),
#               `layers`, `dev` and `files`
use strict;
use warnings;
require "./mounts.pl";

my (undef, @arguments) = @ARGV;

create_directory("machine");
mount("tmpfs", "machine", "tmpfs", "mode=755");
bind_mount("host/root", "machine/system");
bind_mount($_, "machine/$_") for grep { -d } glob "layers/*";

if ($ENV{IS_CONTAINER}) {
  # A container uses its sandbox host's devices.
  symlink "/dev", "machine/dev" or die "machine/dev: $!\n";
} else {
  create_directory("machine/dev/net");
  # Only root can create device nodes. Other users bind-mount the machine's instead.
  for my $device (grep { can_access("read", $_) } map { "/dev/$_" } list_devices()) {
    copy_device_node($device, "machine$device") or bind_mount($device, "machine$device");
  }
}

while ((my $from = shift @arguments) ne "--") {
  my $to = shift @arguments;
  bind_mount($from, "machine/files$to");
}
exec { $arguments[0] } @arguments or die "$arguments[0]: $!\n";

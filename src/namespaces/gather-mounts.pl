#!/usr/bin/perl
# Usage: gather-mounts.pl MARKER [FROM TO]… -- COMMAND…
# Prepares to boot an "instance", which is a sandbox host or a container. Mounts everything that it needs from the
# underlying machine (root filesystem, devices and individual files) under ./machine, then runs COMMAND.
# Runs in the instance's directory, whose layout index.ts describes.
#   MARKER    unused, except that lab finds the process by this argument
#   FROM TO   a path on the machine, and the corresponding path in the instance
# The variable IS_CONTAINER is set for a container.
#
# When lab runs as root, this script keeps UID 0, because sandbox UIDs cannot open root's directories or some
# devices.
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

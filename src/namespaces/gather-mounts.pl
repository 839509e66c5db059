#!/usr/bin/perl
# Usage: gather-mounts.pl MARK [FROM TO]… -- COMMAND…
# Mounts everything that an instance needs from the machine (root filesystem, devices and individual files) under
# ./machine, then runs COMMAND. Runs in the instance's directory (index.ts defines the terms).
# FROM is a path on the machine, and TO is the corresponding path in the instance. MARK is there only so that lab
# can find the process. INSIDE_BOX is set for a container.
#
# When lab runs as root, this script keeps UID 0, because sandbox UIDs cannot open root's directories or some
# devices.
require "./mounts.pl";
shift;
directory("machine");
mount("tmpfs", "machine", "tmpfs", "mode=755");
bind_to("host/root", "machine/system");
bind_to($_, "machine/$_") for grep { -d } glob "layers/*";

if ($ENV{INSIDE_BOX}) {
  # A container uses its sandbox host's devices.
  symlink "/dev", "machine/dev" or die "machine/dev: $!\n";
} else {
  directory("machine/dev/net");
  # Root creates new world-accessible device nodes. Other users cannot, so they bind-mount the machine's instead.
  for my $device (grep { may("read", "/dev/$_") } @devices) {
    my ($mode, $number, $path) = ((stat "/dev/$device")[2, 6], "machine/dev/$device");
    syscall(number_of("mknodat"), $fromHere, $path, $mode, $number) == 0 && chmod 0666, $path
      or bind_to("/dev/$device", $path);
  }
}

while ((my $from = shift) ne "--") { bind_to($from, "machine/files" . shift) }
exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n";

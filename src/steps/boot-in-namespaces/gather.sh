#!/bin/sh
# Usage: gather.sh MARK [FROM TO]… -- COMMAND…
# Runs in the directory of a box. Mounts what the box needs of the machine below the directory `machine`: the system,
# devices, and single files. Then runs COMMAND. FROM is a path on the machine, and TO is its path in the box. The script
# does not use MARK, by which lab finds the process. INSIDE_BOX is set for a container.
#
# For root, this script runs with root's own id, because the ids of a box can open neither root's directories nor some
# devices.
set -e
. ./bind.sh
. ./devices.sh
shift
mkdir -p machine
mount -t tmpfs -o mode=755 tmpfs machine
bind host/root machine/system
for layer in layers/*; do
  [ ! -d "$layer" ] || bind "$layer" "machine/$layer"
done

# A container gets the devices of its box. Root makes new devices that everybody may open. An ordinary user cannot use
# mknod(1), so the script drops its error, and the box gets the devices of the machine.
if [ -n "$INSIDE_BOX" ]; then ln -s /dev machine/dev; else mkdir -p machine/dev/net; fi
for device in $devices; do
  if [ ! -r "/dev/$device" ] || [ -n "$INSIDE_BOX" ]; then continue; fi
  # shellcheck disable=SC2046 # The major and the minor number are two arguments.
  mknod -m 666 "machine/dev/$device" c $(stat -c '0x%t 0x%T' "/dev/$device") 2> /dev/null ||
    bind "/dev/$device" "machine/dev/$device"
done

while [ "$1" != -- ]; do
  bind "$1" "machine/files$2"
  shift 2
done
shift
exec "$@"

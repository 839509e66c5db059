#!/bin/sh
# Usage: local-writes.sh SINCE_UNIX_TIME
# Helps to explain lost writes: data that a server writes to a node's own disk does not move in a failover.
# Prints the directory of each file on the root filesystem that was modified since the given time, except for the
# directories that the OS and the cluster stack write to.
since=$1

# Build the find(1) arguments that skip all other mounts and those directories. -xdev would not skip a bind mount from
# the same device.
set --
for path in $(findmnt --raw --noheadings --output TARGET) /etc /run /usr /var/log /var/cache \
  /var/lib/pacemaker /var/lib/corosync /var/lib/pcsd /var/lib/systemd '/var/lib/lab*'; do
  if [ "$path" != / ]; then set -- "$@" -path "$path" -prune -o; fi
done
find / -ignore_readdir_race "$@" -type f -newermt "@$since" -printf '%h\n'

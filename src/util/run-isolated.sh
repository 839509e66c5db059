#!/bin/sh
# Usage: unshare --mount --net --ipc --uts --pid --fork run-isolated.sh COMMAND…
# Runs a command without affecting this host. The command has no access to the network, daemons or disks, and can
# only write to throwaway directories. This guards against buggy scripts, not against attackers.
set -e
findmnt --list --noheadings --output TARGET | while IFS= read -r target; do
  mount -o remount,bind,ro "$target"
done
mount -t proc -o ro proc /proc

# Programs expect their log and cache directories to exist.
expected=$(find /var/cache /var/log -maxdepth 2 -type d)
for directory in /run /var/cache /var/log /var/tmp; do mount -t tmpfs tmpfs "$directory"; done
printf '%s\n' "$expected" | xargs -d '\n' mkdir -p

# Use copies of these directories, because an overlay cannot be mounted on a container's root filesystem.
for directory in /root /tmp; do
  cp -a "$directory" /run
  mount --bind "/run$directory" "$directory"
done

mkdir -p /run/dev/shm
for device in null zero random urandom; do
  touch "/run/dev/$device"
  mount --bind "/dev/$device" "/run/dev/$device"
done
ln -s /proc/self/fd /run/dev/fd
ln -s fd/0 /run/dev/stdin
ln -s fd/1 /run/dev/stdout
ln -s fd/2 /run/dev/stderr
mount --rbind /run/dev /dev

# The current working directory still refers to the original, not the copy.
cd /root
exec "$@"

#!/bin/sh
# Usage: remove-copy.sh COPY MOUNT_POINT
# Ends a mount in a guest, and removes its copy. Programs that still use the mount do not prevent this.
set -e
# shellcheck disable=SC3013 # dash, bash and busybox know -ef.
[ ! "$1" -ef "$2" ] || umount --lazy "$2"
rm -rf --one-file-system "$1"

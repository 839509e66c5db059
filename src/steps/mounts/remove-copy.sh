#!/bin/sh
# Usage: remove-copy.sh COPY MOUNT_POINT
# A VM cannot mount the user's directories, so lab copies each one to the guest as COPY and bind-mounts that at
# MOUNT_POINT. This script undoes both, even if the mount is still in use.
set -e
copy=$1 mount_point=$2
# The two paths are the same file only while the copy is mounted.
# shellcheck disable=SC3013 # dash, bash and busybox support -ef.
if [ "$copy" -ef "$mount_point" ]; then umount --lazy "$mount_point"; fi
rm -rf --one-file-system "$copy"

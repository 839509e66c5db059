#!/bin/sh
# Usage: run-in-layer.sh ROOTFS LAYER WORK COMMAND…
# Runs COMMAND with an overlay of ROOTFS mounted at /tmp, where sandbox users can access it. All writes go to the
# directory LAYER. WORK is an empty directory. Run this in a new mount namespace.
set -e
rootfs=$1 layer=$2 work=$3
shift 3
cd "$work"
# Use symlinks, because some characters are not allowed in mount options.
ln -s "$rootfs" rootfs
ln -s "$layer" layer
mkdir work
mount -t overlay -o lowerdir=rootfs,upperdir=layer,workdir=work,userxattr overlay /tmp
cd /
exec "$@"

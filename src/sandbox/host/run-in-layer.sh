#!/bin/sh
# Usage: run-in-layer.sh SYSTEM LAYER WORK COMMAND…
# Runs COMMAND with an overlay of SYSTEM mounted at /tmp, where sandbox users can access it. All writes go to LAYER.
# WORK is an empty directory. Run this in a new mount namespace.
set -e
cd "$3"
# Use symlinks, because some characters are not allowed in mount options.
ln -s "$1" system
ln -s "$2" layer
mkdir work
mount -t overlay -o lowerdir=system,upperdir=layer,workdir=work,userxattr overlay /tmp
cd /
shift 3
exec "$@"

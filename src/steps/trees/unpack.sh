#!/bin/sh
# Usage: unpack.sh DIRECTORY
# Unpacks the archive on stdin into a directory, and makes this directory.
set -e
mkdir -p "$1"
tar -x -p -C "$1" -f -
# A test may cut the power next. A container loses nothing then, and its sync(1) would wait for the whole machine.
[ -e /run/systemd/container ] || sync

#!/bin/sh
# Usage: unpack.sh DIRECTORY
# Unpacks the archives on stdin into a directory, and makes this directory.
set -e
mkdir -p "$1"
attributes=
case $(tar --help 2>&1) in *--xattrs*) attributes=--xattrs ;; esac
tar -x -p -i $attributes -C "$1" -f -
# A test may cut the power next. A container loses nothing then, and its sync(1) would wait for the whole machine.
[ -e /run/systemd/container ] || sync

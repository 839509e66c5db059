#!/bin/sh
# Usage: unpack.sh DIRECTORY
# Creates DIRECTORY and unpacks the concatenated tar archives on stdin into it.
set -e
. ../../hosts/enter-directory.sh
enter_directory "$1" create
attributes=
case $(tar --help 2>&1) in *--xattrs*) attributes=--xattrs ;; esac
# -i (--ignore-zeros) continues past the end of each archive.
tar -x -p -i $attributes -f -
# Flush in case a test cuts the power next. A container loses no data in its simulated power cut, and its sync(1)
# would flush the whole machine.
[ -e /run/systemd/container ] || sync

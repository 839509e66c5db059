#!/bin/sh
# Usage: remove-images-in-parallel.sh SYSTEMS COMMAND…
# Removes most of the image files in SYSTEMS, then runs COMMAND to remove the rest. Deletion runs in parallel,
# because images contain thousands of directories and on some disks rm(1) blocks on each one.
# Errors are suppressed because COMMAND reports anything left over.
{
  # Rename first, so that the next `lab up` does not mistake the remnants of an interrupted run for an image.
  mv -T "$1" "$1.$$"
  find "$1.$$" -xdev -type d -path '*/root/usr/*/*' -prune -print0 | xargs -0 -r -P 8 -n 16 rm -rf --one-file-system
} 2> /dev/null
shift
exec "$@"

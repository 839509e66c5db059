#!/bin/sh
# Usage: remove-images-in-parallel.sh DIRECTORY COMMAND…
# Speeds up `lab destroy`: removes most files of the OS images in DIRECTORY, then runs COMMAND, which removes the parent
# of DIRECTORY with whatever is left. Images contain thousands of directories, and on some disks a single rm(1) blocks
# on each one.
# Errors are suppressed because COMMAND reports anything left over.
images=$1 trash=$1.$$
shift
{
  # Rename first, so that the next `lab up` does not mistake the remnants of an interrupted run for an image.
  mv -T "$images" "$trash"
  # An image's root filesystem is its subdirectory `root`. Splitting at /usr/*/* yields many tasks of similar size.
  find "$trash" -xdev -type d -path '*/root/usr/*/*' -prune -print0 | xargs -0 -r -P 8 -n 16 rm -rf --one-file-system
} 2> /dev/null
exec "$@"

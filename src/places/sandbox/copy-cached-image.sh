#!/bin/sh
# Usage: copy-cached-image.sh CACHED IMAGE
# Copies the cached OS image CACHED to the lab's own directory IMAGE. If CACHED is corrupt, removes it instead and
# exits with 0, so that lab rebuilds it. Verification runs on the copy, because the cache could be deleted concurrently.
. ../../steps/trees/sync-tree.sh
. ./image-helpers.sh
cached=$1 image=$2

errors=$(copy_image "$cached" "$image.new" 2>&1)
if is_image_intact "$image.new"; then
  sync_tree "$image.new" && rm -rf --one-file-system "$image" || exit 1
  exec mv -T "$image.new" "$image"
fi

rm -rf --one-file-system "$image.new"
if ! is_image_intact "$cached"; then
  rm -rf --one-file-system "$cached"
  exit
fi
echo "${errors:-image checksum mismatch after copying}" >&2
exit 1

#!/bin/sh
# Usage: copy-cached-image.sh CACHED OWN
# Copies the image CACHED to the lab's directory OWN. If CACHED is corrupt, removes it instead and exits with 0.
# Verification runs on the copy, because the cache could be deleted concurrently.
. ../steps/trees/sync-tree.sh
. ./image-helpers.sh
cached=$1 own=$2
errors=$(duplicate "$cached" "$own.new" 2>&1)
if is_whole "$own.new"; then
  sync_tree "$own.new" && rm -rf --one-file-system "$own" && exec mv -T "$own.new" "$own"
  exit 1
fi
rm -rf --one-file-system "$own.new"
is_whole "$cached" || exec rm -rf --one-file-system "$cached"
echo "${errors:-image checksum mismatch after copying}" >&2
exit 1

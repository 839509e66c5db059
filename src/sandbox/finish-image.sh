#!/bin/sh
# Usage: finish-image.sh OWN CACHED UNFINISHED
# Finalises the staging directory OWN.new as the lab's image OWN, then caches a copy for other labs as CACHED. The
# copy is staged at UNFINISHED.
. ../steps/trees/sync-tree.sh
. ./image-helpers.sh
own=$1 cached=$2 unfinished=$3
rm -rf --one-file-system "$own.new/work" "$own" || exit
digest_of "$own.new" > "$own.new/digest" && sync_tree "$own.new" && mv -T "$own.new" "$own" || exit

errors=$({ duplicate "$own" "$unfinished" && sync_tree "$unfinished" && mv -T "$unfinished" "$cached"; } 2>&1) && exit
rm -rf --one-file-system "$unfinished"
# Ignore two races: another lab has just cached the same image, or the cache is being deleted.
[ ! -d "$cached" ] || exit 0
! printf '%s\n' "$errors" | grep -v -e 'No such file or directory$' -e 'Directory not empty$' >&2

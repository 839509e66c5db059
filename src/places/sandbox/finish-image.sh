#!/bin/sh
# Usage: finish-image.sh IMAGE CACHED CACHE_STAGING
# Completes a lab's newly built OS image: records its checksum and renames its staging directory, IMAGE.new, to IMAGE.
# Then caches a copy for other labs as CACHED, by way of the temporary directory CACHE_STAGING.
. ../../steps/trees/sync-tree.sh
. ./image-helpers.sh
image=$1 cached=$2 cache_staging=$3

rm -rf --one-file-system "$image.new/work" "$image" || exit
compute_checksum "$image.new" > "$image.new/digest" || exit
sync_tree "$image.new" && mv -T "$image.new" "$image" || exit

add_to_cache() {
  copy_image "$image" "$cache_staging" && sync_tree "$cache_staging" && mv -T "$cache_staging" "$cached"
}
if errors=$(add_to_cache 2>&1); then exit 0; fi

rm -rf --one-file-system "$cache_staging"
# Ignore two races: another lab has just cached the same image, or the cache is being deleted.
if [ -d "$cached" ]; then exit 0; fi
if printf '%s\n' "$errors" | grep -v -e 'No such file or directory$' -e 'Directory not empty$' >&2; then exit 1; fi

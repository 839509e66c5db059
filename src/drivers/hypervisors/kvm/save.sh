#!/bin/sh
# Usage: save.sh SNAPSHOTS NAME GUESTS DISK…
# Saves snapshot NAME in the SNAPSHOTS directory. GUESTS lists the running guests, and each DISK is a path.
# Ctrl-C only takes effect while the disks are being copied. The guests are then resumed.
# If they cannot be resumed, exits with 3 if the snapshot is complete, or 2 if it is not.
. ../../../steps/trees/sync-tree.sh
. ../begin-save.sh
. ./finish-save.sh
begin_save "$1" "$2" || exit 1
shift 3

# finish-save.sh has set guests, snapshots, staging and snapshot from the arguments. Pause all guests first, so that the
# snapshot captures one point in time. Then save their memory, copy the disks, and give the snapshot its final name.
# shellcheck disable=SC2086 # The guest list is space-separated.
printf '%s\n' $guests | virsh_each suspend {} &&
  printf '%s\n' $guests | virsh_each save {} "$staging/{}.save" &&
  (
    trap - HUP INT TERM
    printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} cp -a --reflink=auto --sparse=always -- {} "$staging" &&
      sync_tree "$staging"
  ) &&
  mv "$staging" "$snapshot" && sync "$snapshots"

# Resume the guests whether or not that worked.
if restore_memory && finish_save; then
  # Succeed only if the snapshot is complete.
  [ -d "$snapshot" ]
elif [ -d "$snapshot" ]; then
  exit 3
else
  exit 2
fi

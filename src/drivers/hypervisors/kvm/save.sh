#!/bin/sh
# Usage: save.sh SNAPSHOTS_ROOT NAME GUESTS DISK…
# Saves the memory and disks of KVM guests as the snapshot NAME, in the directory SNAPSHOTS_ROOT, and resumes them.
# GUESTS is the space-separated list of running guests, and each DISK is a path.
# Exit codes: 1 if the save failed, 2 if the guests were not resumed either, and 3 if only resuming them failed.
. ../../../steps/trees/sync-tree.sh
. ../begin-save.sh
. ./save-helpers.sh
# This sets `guests`, `snapshots_root`, the directory `snapshot`, and `staging`, where the snapshot is written first.
select_snapshot "$1" "$2" "$3"
begin_save "$1" "$2" || exit 1
shift 3

# Usage: copy_disks DISK…
# The helpers ignore signals. This subshell accepts them again, so that Ctrl-C can cancel a long copy.
copy_disks() (
  trap - HUP INT TERM
  printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} cp -a --reflink=auto --sparse=always -- {} "$staging" &&
    sync_tree "$staging"
)

# Usage: write_snapshot DISK…
# shellcheck disable=SC2086 # The guest list is space-separated.
write_snapshot() {
  # Pause all guests first, so that the snapshot captures one point in time.
  printf '%s\n' $guests | virsh_each suspend {} || return
  printf '%s\n' $guests | virsh_each save {} "$staging/{}.save" || return
  copy_disks "$@" || return
  mv "$staging" "$snapshot" && sync "$snapshots_root"
}

write_snapshot "$@"

# `virsh save` has stopped the guests, so bring them back whether or not the snapshot is complete.
if restore_memory && resume_and_clean_up; then
  [ -d "$snapshot" ] || exit 1
elif [ -d "$snapshot" ]; then
  exit 3
else
  exit 2
fi

#!/bin/sh
# Usage: resume-guests.sh SNAPSHOTS NAME GUESTS DISK…
# Resumes the guests after save.sh failed or was killed.
. ./finish-save.sh
shift 3

# If a guest has been started since, the saved memory is stale, and restoring it would corrupt the filesystems.
files=$(list_unrestored) || exit 1
for memory in $files; do
  for disk; do
    [ -e "$disk" ] || continue
    modified=$(find -H "$disk" -newer "$memory") || exit 1
    [ -z "$modified" ] || { echo "$disk has been modified since $memory was saved" >&2; exit 1; }
  done
done
restore_memory && finish_save || exit 1

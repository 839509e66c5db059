#!/bin/sh
# Usage: resume-guests.sh SNAPSHOTS_ROOT NAME GUESTS DISK…
# Resumes KVM guests from their saved memory after the save of snapshot NAME has failed or was killed.
# SNAPSHOTS_ROOT is the directory that holds the snapshots, GUESTS is a space-separated list, and each DISK is a path.
. ./save-helpers.sh
select_snapshot "$1" "$2" "$3"
shift 3

# If a guest has been started since, the saved memory is stale, and restoring it would corrupt the filesystems.
memory_files=$(list_unrestored_memory_files) || exit 1
for memory_file in $memory_files; do
  for disk; do
    [ -e "$disk" ] || continue
    modified_disk=$(find -H "$disk" -newer "$memory_file") || exit 1
    if [ -n "$modified_disk" ]; then
      echo "$disk has been modified since $memory_file was saved" >&2
      exit 1
    fi
  done
done
restore_memory && resume_and_clean_up || exit 1

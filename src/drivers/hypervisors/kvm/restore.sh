#!/bin/sh
# Usage: restore.sh CHECK_SPACE OVERWRITE_DISK MARKER SNAPSHOT_DIR DISK_DIR RUNNING_NOW RUNNING_AT_SAVE DISK_NAME…
# Restores all KVM guests' disks and memory from a snapshot. Exits with 1 if the disks are unchanged, 2 if they are
# partly restored, and 3 if they are restored but a guest has not resumed.
#   CHECK_SPACE, OVERWRITE_DISK    the Perl code of check-space.pl and overwrite-disk.pl
#   MARKER                         the file that exists while a restore is unfinished
#   SNAPSHOT_DIR                   holds a copy of each disk, and each guest's memory as GUEST.save
#   DISK_DIR                       holds the current disks
#   RUNNING_NOW, RUNNING_AT_SAVE   space-separated lists of guests
. ./snapshot-helpers.sh
check_space_code=$1 overwrite_code=$2 marker=$3 snapshot=$4 disk_dir=$5 running_now=$6 running_at_save=$7
shift 7

# shellcheck disable=SC2010 # Guest names contain no special characters.
list_memory_files() { ls "$snapshot" | grep '[.]save$'; }

# Before stopping any guest, check that the disks fit, that each memory file is readable, and that the marker can be
# written.
perl -e "$check_space_code" "$snapshot" "$disk_dir" "$@" || exit 1
list_memory_files | virsh_each save-image-dumpxml "$snapshot/{}" > /dev/null || exit 1
printf %s "${snapshot##*/}" > "$marker.new" && sync "$marker.new" || exit 1
# shellcheck disable=SC2086 # The guest list is space-separated.
printf '%s\n' $running_now | virsh_each destroy {} || exit 1

# From here on, the disks are inconsistent until a restore completes, so the marker must survive a power loss.
mv "$marker.new" "$marker" && sync "${marker%/*}" || exit 1
# cp creates any missing disks.
(cd "$snapshot" && cp -a --attributes-only -- "$@" "$disk_dir") &&
  printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} perl -e "$overwrite_code" "$snapshot/{}" "$disk_dir/{}" &&
  (cd "$disk_dir" && sync -- "$@" .) || exit 2
code=0
# shellcheck disable=SC2086 # The guest list is space-separated.
list_memory_files | virsh_each restore "$snapshot/{}" &&
  printf '%s\n' $running_at_save | virsh_each resume {} || code=3
rm "$marker" && sync "${marker%/*}"
exit $code

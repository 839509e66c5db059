#!/bin/sh
# Usage: restore.sh CHECK_SPACE OVERWRITE MARKER SNAPSHOT DISKS RUNNING SAVED DISK…
# Restores all KVM guests' disks and memory from a snapshot. Exits with 1 if the disks are unchanged, 2 if they are
# partly restored, and 3 if they are restored but a guest has not resumed.
#   CHECK_SPACE, OVERWRITE  the source of check-space.pl and overwrite-disk.pl
#   MARKER                  the path of the file that marks an unfinished restore
#   SNAPSHOT, DISKS         the directories that hold the snapshot and the current disks
#   RUNNING, SAVED          the guests that are running now, and those that were when the snapshot was saved
#   DISK                    a disk's filename
. ./snapshot-helpers.sh
check_space=$1 overwrite=$2 marker=$3 snapshot=$4 disks=$5 running=$6 saved=$7
shift 7

# shellcheck disable=SC2010 # Guest names contain no special characters.
list_memory_files() { ls "$snapshot" | grep '[.]save$'; }

# Check as much as possible before stopping any guest.
perl -e "$check_space" "$snapshot" "$disks" "$@" || exit 1
list_memory_files | virsh_each save-image-dumpxml "$snapshot/{}" > /dev/null || exit 1
printf %s "${snapshot##*/}" > "$marker.new" && sync "$marker.new" || exit 1
# shellcheck disable=SC2086 # The guest list is space-separated.
printf '%s\n' $running | virsh_each destroy {} || exit 1

# From here on, the disks are inconsistent until a restore completes, so the marker must survive a power loss.
mv "$marker.new" "$marker" && sync "${marker%/*}" || exit 1
# cp creates any missing disks.
(cd "$snapshot" && cp -a --attributes-only -- "$@" "$disks") &&
  printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} perl -e "$overwrite" "$snapshot/{}" "$disks/{}" &&
  (cd "$disks" && sync -- "$@" .) || exit 2
code=0
# shellcheck disable=SC2086 # The guest list is space-separated.
list_memory_files | virsh_each restore "$snapshot/{}" && printf '%s\n' $saved | virsh_each resume {} || code=3
rm "$marker" && sync "${marker%/*}"
exit $code

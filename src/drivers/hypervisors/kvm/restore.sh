#!/bin/sh
# Usage: restore.sh CHECK_SPACE OVERWRITE NOTE SNAPSHOT DISKS RUNNING SAVED DISK…
# Takes all guests back to a snapshot. restore.ts explains the exit codes.
#   CHECK_SPACE, OVERWRITE  the texts of check-space.pl and overwrite.pl
#   NOTE                    the path of the file that marks an unfinished restore
#   SNAPSHOT, DISKS         the directories of the snapshot and of the present disks
#   RUNNING, SAVED          the guests that run now, and those that ran when the snapshot was saved
#   DISK                    the file name of a disk
. ./all-guests.sh
check_space=$1 overwrite=$2 note=$3 from=$4 disks=$5 running=$6 saved=$7
shift 7

# Check everything that can be checked before the first guest stops.
perl -e "$check_space" "$from" "$disks" "$@" || exit 1
memory_files "$from" | each save-image-dumpxml "$from/{}" > /dev/null || exit 1
printf %s "${from##*/}" > "$note.new" && sync "$note.new" || exit 1
# shellcheck disable=SC2086 # Spaces separate the guests.
printf '%s\n' $running | each destroy {} || exit 1

# From here on, only a restore makes the disks whole, also after a power cut.
mv "$note.new" "$note" && sync "${note%/*}" || exit 1
# cp makes disks that are missing.
(cd "$from" && cp -a --attributes-only -- "$@" "$disks") &&
  printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} perl -e "$overwrite" "$from/{}" "$disks/{}" &&
  (cd "$disks" && sync -- "$@") || exit 2
code=0
resume "$from" "$saved" || code=3
rm "$note"
exit $code

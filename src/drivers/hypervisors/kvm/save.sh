#!/bin/sh
# Usage: save.sh SNAPSHOTS NAME GUESTS DISK…
# Saves the snapshot NAME in the directory SNAPSHOTS. GUESTS are those that run, and each DISK is a path.
# Ctrl-C ends the script only while it copies the disks. The guests then resume.
. ./all-guests.sh
new=$1/.new to=$1/$2 guests=$3
shift 3
rm -rf "$new" && mkdir -p "$new" || exit
# shellcheck disable=SC2086 # Spaces separate the guests.
printf '%s\n' $guests | each suspend {} &&
  printf '%s\n' $guests | each save {} "$new/{}.save" &&
  (
    trap - HUP INT TERM
    printf '%s\n' "$@" | xargs -d '\n' -P 0 -I {} cp -a --reflink=auto --sparse=always -- {} "$new"
  ) &&
  mv "$new" "$to"
code=$?
if [ $code != 0 ]; then
  # The disk may be full, and the guests need room to resume. So only their memory stays until then.
  find "$new" -type f ! -name '*.save' -delete
  to=$new
fi
resume "$to" "$guests" && rm -rf "$new" && exit $code
exit 1

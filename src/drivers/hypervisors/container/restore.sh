#!/bin/sh
# Usage: restore.sh SNAPSHOT NOTE FILES NAME…
# Takes all guests back to the snapshot in the directory SNAPSHOT. The file NOTE names the snapshot until the restore is
# complete. Each NAME is a directory in FILES: that of a guest, or the shared one.
. ../../../steps/trees/archive.sh
trap '' HUP INT TERM
from=$1 note=$2 files=$3
shift 3

# Prints the names without that of the shared directory, which has no image.
guests() { for name; do [ ! -e "$files/$name.img" ] || echo "$name"; done; }

restore() {
  # Unpack all archives before a guest stops, so that a damaged archive does no harm.
  rm -rf "$files/.new" && mkdir "$files/.new" || exit
  for name; do unpack -C "$files/.new" -f "$from/$name.tar" || exit; done
  printf %s "${from##*/}" > "$note" || exit

  # virsh also fails for a guest that is off already. So its errors count only if a guest still runs.
  errors=$(guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q destroy {} 2>&1) || {
    running=$(virsh -k 0 -c qemu:///system -q list --name) || exit
    if guests "$@" | grep -qxF -e "$running"; then echo "$errors" >&2; return 1; fi
  }
  for name; do
    rm -rf "$files/$name/changes" && mkdir -p "$files/$name" || return
    mv -T "$files/.new/$name/changes" "$files/$name/changes" || return
    [ ! -L "$from/$name.host" ] || cp -PT --remove-destination "$from/$name.host" "$files/$name/host" || return
  done
  rm -rf "$files/.new" "$note"
  guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system start {}
}

trap 'rm -rf "$files/.new"' EXIT
# A fencing that has begun may switch a guest on while its files change. It has ended at the second try.
restore "$@" || restore "$@"

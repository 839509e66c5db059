#!/bin/sh
# Usage: restore.sh SNAPSHOT MARKER FILES NAME…
# Restores all guests from the SNAPSHOT directory. The file MARKER holds the snapshot's name until the restore
# completes. Each NAME is a subdirectory of FILES: either a guest's or the shared one.
. ../../../steps/trees/archive.sh
. ../../../steps/trees/sync-tree.sh
trap '' HUP INT TERM
snapshot=$1 marker=$2 files=$3
shift 3

# Prints the guest names, skipping the shared directory, which has no image.
list_guests() {
  for name; do
    if [ -e "$files/$name.img" ]; then echo "$name"; fi
  done
}

restore() {
  # Unpack all archives before stopping any guest, so that a corrupt archive does no harm.
  rm -rf "$files/.new" && mkdir "$files/.new" || exit
  for name; do unpack -C "$files/.new" -f "$snapshot/$name.tar" || exit; done
  # The new files and the marker must be on disk before any old file is removed.
  sync_tree "$files/.new" || exit
  printf %s "${snapshot##*/}" > "$marker.new" && sync "$marker.new" || exit
  mv "$marker.new" "$marker" && sync "${marker%/*}" || exit

  # virsh also fails if a guest is already off, so its errors only matter if one is still running.
  errors=$(list_guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q destroy {} 2>&1) || {
    running=$(virsh -k 0 -c qemu:///system -q list --name) || exit
    if list_guests "$@" | grep -qxF -e "$running"; then echo "$errors" >&2; return 1; fi
  }
  for name; do
    rm -rf "$files/$name/changes" && mkdir -p "$files/$name" || return
    mv -T "$files/.new/$name/changes" "$files/$name/changes" || return
    [ ! -L "$snapshot/$name.host" ] || cp -PT --remove-destination "$snapshot/$name.host" "$files/$name/host" || return
  done
  (cd "$files" && sync -- "$@" .) && rm -rf "$files/.new" "$marker" && sync "${marker%/*}" || return
  list_guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system start {}
}

trap 'rm -rf "$files/.new"' EXIT
# An in-flight fence operation may power a guest on mid-restore. It will have finished by the second attempt.
restore "$@" || restore "$@"

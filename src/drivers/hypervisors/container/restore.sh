#!/bin/sh
# Usage: restore.sh SNAPSHOT MARKER GUESTS_DIR NAME…
# Restores all containers from the SNAPSHOT directory and restarts them. The file MARKER holds the snapshot's name until
# the restore completes, so that lab can finish it after an interruption.
# Each NAME is a subdirectory of GUESTS_DIR, for a guest or for the shared files. It holds:
#   changes   the guest's files: the writable layer of its overlay filesystem
#   host      a symlink to the read-only root filesystem below that layer
# A snapshot is a directory with NAME.tar, an archive of `changes`, and NAME.host, a copy of the symlink.
. ../../../steps/trees/archive.sh
. ../../../steps/trees/sync-tree.sh
trap '' HUP INT TERM
snapshot=$1 marker=$2 guests_dir=$3
shift 3

# Prints the guest names, skipping the shared directory, which has no image.
list_guests() {
  for name; do
    if [ -e "$guests_dir/$name.img" ]; then echo "$name"; fi
  done
}

# Exits if it fails before any guest is touched, since a second attempt would fail too. Otherwise, returns the failure.
restore() {
  # Unpack all archives before stopping any guest, so that a corrupt archive does no harm.
  rm -rf "$guests_dir/.new" && mkdir "$guests_dir/.new" || exit
  for name; do unpack -C "$guests_dir/.new" -f "$snapshot/$name.tar" || exit; done
  # The new files and the marker must be on disk before any old file is removed.
  sync_tree "$guests_dir/.new" || exit
  printf %s "${snapshot##*/}" > "$marker.new" && sync "$marker.new" || exit
  mv "$marker.new" "$marker" && sync "${marker%/*}" || exit

  # virsh also fails if a guest is already off, so its errors only matter if one is still running.
  errors=$(list_guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q destroy {} 2>&1) || {
    running=$(virsh -k 0 -c qemu:///system -q list --name) || exit
    if list_guests "$@" | grep -qxF -e "$running"; then echo "$errors" >&2; return 1; fi
  }
  for name; do
    rm -rf "$guests_dir/$name/changes" && mkdir -p "$guests_dir/$name" || return
    mv -T "$guests_dir/.new/$name/changes" "$guests_dir/$name/changes" || return
    if [ -L "$snapshot/$name.host" ]; then
      cp -PT --remove-destination "$snapshot/$name.host" "$guests_dir/$name/host" || return
    fi
  done
  (cd "$guests_dir" && sync -- "$@" .) && rm -rf "$guests_dir/.new" "$marker" && sync "${marker%/*}" || return
  list_guests "$@" | xargs -P 0 -I {} virsh -k 0 -c qemu:///system start {}
}

trap 'rm -rf "$guests_dir/.new"' EXIT
# An in-flight fence operation may power a guest on mid-restore. It will have finished by the second attempt.
restore "$@" || restore "$@"

#!/bin/sh
# Functions for the scripts that save a snapshot of KVM guests or recover from an unfinished save, which source this
# file. Saving a guest writes its memory to the file GUEST.save and stops it, so afterwards every guest must be restored
# from that file and resumed. The functions act on the guests' current state, and can be rerun after any interruption.
. ./snapshot-helpers.sh

# Usage: select_snapshot SNAPSHOTS_ROOT NAME GUESTS
# Sets the variables below for the other functions. GUESTS is a space-separated list.
select_snapshot() {
  snapshots_root=$1 guests=$3
  # The snapshot is written to `staging`, which is renamed to `snapshot` once it is complete.
  staging=$1/.new snapshot=$1/$2
  # This file exists for as long as a save may have left guests stopped or paused.
  marker=$1/.saving
}

# Usage: has_line LINES LINE
has_line() {
  printf '%s\n' "$1" | grep -qxF "$2"
}

# Usage: list_guests [OPTION]
# Like virsh list, but omits other labs' domains.
list_guests() {
  domains=$(virsh -k 0 -c qemu:///system -q list --name "$@") || return
  for guest in $guests; do
    if has_line "$domains" "$guest"; then echo "$guest"; fi
  done
}

# Prints the paths of the memory files whose guests are still off.
list_unrestored_memory_files() {
  active_guests=$(list_guests) || return
  for guest in $guests; do
    if has_line "$active_guests" "$guest"; then continue; fi
    for memory_file in "$staging/$guest.save" "$snapshot/$guest.save"; do
      if [ -e "$memory_file" ]; then printf '%s\n' "$memory_file"; fi
    done
  done
}

# Restores the guests that are off from their memory files. They stay paused.
restore_memory() {
  # The disk may be full and the guests need space to resume, so keep only the memory of an incomplete snapshot.
  if [ -d "$staging" ]; then
    find "$staging" -type f ! -name '*.save' -delete || return
  fi
  memory_files=$(list_unrestored_memory_files) || return
  printf '%s\n' "$memory_files" | virsh_each restore {}
}

# Resumes the paused guests together, then removes any incomplete snapshot and the marker.
resume_and_clean_up() {
  paused_guests=$(list_guests --state-paused) || return
  printf '%s\n' "$paused_guests" | virsh_each resume {} || return
  rm -rf "$staging" "$marker" && sync "$snapshots_root"
}

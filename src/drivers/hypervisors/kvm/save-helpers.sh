#!/bin/sh
# Functions that end a snapshot save, for other scripts to source. Saving a KVM guest writes its memory to the file
# GUEST.save and stops it, so every guest must then be restored from that file and resumed.
# The functions act on the guests' current state, so they can be rerun after any interruption.
# The calling script's first arguments must be SNAPSHOTS NAME GUESTS, as for save.sh.
. ./snapshot-helpers.sh
snapshots=$1 staging=$1/.new snapshot=$1/$2 marker=$1/.saving guests=$3

# Usage: list_guests [OPTION]
# Like virsh list, but omits other labs' domains.
list_guests() {
  domains=$(virsh -k 0 -c qemu:///system -q list --name "$@") || return
  for guest in $guests; do printf '%s\n' "$domains" | grep -xF "$guest" || [ $? = 1 ] || return; done
}

# Prints the paths of the memory files whose guests are off.
list_unrestored() {
  active=$(list_guests) || return
  for guest in $guests; do
    for memory in "$staging/$guest.save" "$snapshot/$guest.save"; do
      [ ! -e "$memory" ] || printf '%s\n' "$active" | grep -qxF "$guest" || printf '%s\n' "$memory"
    done
  done
}

# Restores the guests that are off. They stay paused.
restore_memory() {
  # The disk may be full and the guests need space to resume, so keep only the memory of an incomplete snapshot.
  [ ! -d "$staging" ] || find "$staging" -type f ! -name '*.save' -delete || return
  files=$(list_unrestored) && printf '%s\n' "$files" | virsh_each restore {}
}

# Resumes the paused guests together, then removes any incomplete snapshot and the marker.
finish_save() {
  paused=$(list_guests --state-paused) && printf '%s\n' "$paused" | virsh_each resume {} &&
    rm -rf "$staging" "$marker" && sync "$snapshots"
}

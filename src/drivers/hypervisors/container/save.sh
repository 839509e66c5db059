#!/bin/sh
# Usage: save.sh SNAPSHOTS_ROOT SNAPSHOT_NAME GUESTS_DIR CGROUPS_DIR NAME…
# Saves a snapshot of all containers in the directory SNAPSHOTS_ROOT. The guests are frozen while they are archived, so
# that all archives capture the same point in time. CGROUPS_DIR contains their cgroups.
# Each NAME is a subdirectory of GUESTS_DIR, for a guest or for the shared files. It holds:
#   changes   the guest's files: the writable layer of its overlay filesystem
#   host      a symlink to the read-only root filesystem below that layer
# A snapshot is a directory with NAME.tar, an archive of `changes`, and NAME.host, a copy of the symlink.
. ../../../steps/trees/archive.sh
. ../../../steps/trees/sync-tree.sh
. ../begin-save.sh

# Ignore signals, which would leave the guests frozen.
trap '' HUP INT TERM
snapshots_root=$1 snapshot=$1/$2 guests_dir=$3 cgroups_dir=$4
# begin_save creates this empty directory, and this marker, which tells a later run that guests may still be frozen.
staging=$1/.new marker=$1/.saving
begin_save "$1" "$2" || exit
shift 4

# Usage: list_units_to_freeze NAME…
# Leaves out the guests that are off, and those that a fault has frozen, which must stay frozen.
list_units_to_freeze() {
  for name; do
    unit=container@$name.service
    # The file holds 0 if the cgroup is not frozen. A guest that is off has no cgroup.
    if grep -qsx 0 "$cgroups_dir/$unit/cgroup.freeze"; then echo "$unit"; fi
  done
}

# Usage: run_on_units freeze|thaw
run_on_units() {
  # shellcheck disable=SC2086 # Unit names contain no spaces.
  if [ -n "$units" ]; then systemctl "$1" $units; fi
}

# Usage: archive_guests NAME…
archive_guests() {
  for name; do
    pack -C "$guests_dir" -f "$staging/$name.tar" "$name/changes" || return
    # A guest's files are only valid on top of its current root filesystem.
    if [ -L "$guests_dir/$name/host" ]; then
      cp -P "$guests_dir/$name/host" "$staging/$name.host" || return
    fi
  done
}

units=$(list_units_to_freeze "$@")
if run_on_units freeze && archive_guests "$@"; then
  run_on_units thaw || exit 1
  # Flush after thawing, so that a slow disk does not keep the guests frozen.
  sync_tree "$staging" && mv "$staging" "$snapshot"
  exit_code=$?
else
  # Free the disk space before the guests resume.
  rm -rf "$staging"
  run_on_units thaw || exit 1
  exit_code=1
fi
rm -rf "$staging" "$marker" && sync "$snapshots_root" || exit 1
exit $exit_code

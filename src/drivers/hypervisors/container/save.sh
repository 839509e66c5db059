#!/bin/sh
# Usage: save.sh SNAPSHOTS SNAPSHOT FILES CGROUPS NAME…
# Saves SNAPSHOT in the SNAPSHOTS directory. Each NAME is a subdirectory of FILES: either a guest's or the shared
# one. The guests are frozen while they are archived, so that all archives capture the same point in time.
# CGROUPS is the directory that contains their cgroups.
. ../../../steps/trees/archive.sh
. ../../../steps/trees/sync-tree.sh
. ../begin-save.sh

# Ignore signals, which would leave the guests frozen.
trap '' HUP INT TERM
snapshots=$1 staging=$1/.new snapshot=$1/$2 marker=$1/.saving files=$3 cgroups=$4
begin_save "$1" "$2" || exit
shift 4
code=0
# Leave out the guests that are off, and those that a fault has frozen, which must stay frozen.
units=
for name; do
  unit=container@$name.service
  ! grep -qsx 0 "$cgroups/$unit/cgroup.freeze" || units="$units $unit"
done
# shellcheck disable=SC2086 # Unit names contain no spaces.
[ -z "$units" ] || systemctl freeze $units || code=1
for name; do
  pack -C "$files" -f "$staging/$name.tar" "$name/changes" || { code=1; break; }
  # A guest's files are only valid on top of its current root filesystem.
  [ ! -L "$files/$name/host" ] || cp -P "$files/$name/host" "$staging/$name.host" || { code=1; break; }
done
# After a failure, free the disk space before the guests resume.
[ $code = 0 ] || rm -rf "$staging"
# shellcheck disable=SC2086
[ -z "$units" ] || systemctl thaw $units || exit 1
# Flush after thawing, so that a slow disk does not keep the guests frozen.
[ $code = 0 ] && sync_tree "$staging" && mv "$staging" "$snapshot" || code=1
rm -rf "$staging" "$marker" && sync "$snapshots" && exit $code
exit 1

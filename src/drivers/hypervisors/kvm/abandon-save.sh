#!/bin/sh
# Usage: abandon-save.sh SNAPSHOTS_ROOT NAME GUESTS
# Ends the unfinished save of snapshot NAME without restoring the guests' saved memory, for example because it is stale.
# The guests that the save has stopped can then boot from their disks. An incomplete snapshot is removed.
# SNAPSHOTS_ROOT is the directory that holds the snapshots, and GUESTS is a space-separated list.
. ./save-helpers.sh
# This sets `staging` and `snapshot`, the two directories that may hold a guest's memory file.
select_snapshot "$1" "$2" "$3"

# libvirt reports a domain as saved until it has run again, but the real domain may be unable to start, for example
# if a disk is missing. Starting a minimal transient domain with the same name and UUID clears that state instead.
off=$(list_guests --inactive) || exit 1
for name in $off; do
  [ -e "$staging/$name.save" ] || [ -e "$snapshot/$name.save" ] || continue
  uuid=$(virsh -k 0 -c qemu:///system -q domuuid "$name") || exit 1
  echo "<domain type='qemu'><name>$name</name><uuid>$uuid</uuid><memory unit='MiB'>16</memory>" \
    "<os><type arch='x86_64'>hvm</type></os></domain>" |
    virsh -k 0 -c qemu:///system -q "create /dev/stdin --paused --autodestroy; destroy $name" || exit 1
done
resume_and_clean_up || exit 1

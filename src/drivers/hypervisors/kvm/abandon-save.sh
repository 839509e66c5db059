#!/bin/sh
# Usage: abandon-save.sh SNAPSHOTS NAME GUESTS
# Ends an unfinished save without restoring any memory. Guests that are off can then boot from their disks.
# finish-save.sh sets staging and snapshot, the two directories that may hold the guests' saved memory.
. ./finish-save.sh

# libvirt reports a domain as saved until it has run again, which its own definition may not allow right now. Starting
# a minimal transient domain with the same name and UUID clears that state and leaves the definition unchanged.
off=$(list_guests --inactive) || exit 1
for name in $off; do
  [ -e "$staging/$name.save" ] || [ -e "$snapshot/$name.save" ] || continue
  uuid=$(virsh -k 0 -c qemu:///system -q domuuid "$name") || exit 1
  echo "<domain type='qemu'><name>$name</name><uuid>$uuid</uuid><memory unit='MiB'>16</memory>" \
    "<os><type arch='x86_64'>hvm</type></os></domain>" |
    virsh -k 0 -c qemu:///system -q "create /dev/stdin --paused --autodestroy; destroy $name" || exit 1
done
finish_save || exit 1

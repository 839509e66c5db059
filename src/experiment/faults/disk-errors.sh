#!/bin/sh
# Usage: disk-errors.sh DISK_INDEX begin|end MONITOR_COMMAND…
# Makes writes to a VM's disk fail (begin) or work again (end). To do so, it inserts or removes a blkdebug block node
# between the virtual disk and its image (QEMU, docs/devel/blkdebug.txt).
# MONITOR_COMMAND is `virsh qemu-monitor-command GUEST`, which sends its last argument to QEMU.
set -e
disk=/machine/peripheral/virtio-disk$1/virtio-backend action=$2
shift 2

# Usage: attach_disk NODE MONITOR_COMMAND…
attach_disk() {
  drive='{"path": "'$disk'", "property": "drive", "value": "'$1'"}'
  shift
  "$@" --return-value '{"execute": "qom-set", "arguments": '"$drive"'}'
}

# Find the block node that the disk is attached to. It is the first word of the line before the disk's path:
#   libvirt-1-format: /guests/molly.img (raw)
#       Attached to:      /machine/peripheral/virtio-disk0/virtio-backend
node=$("$@" --hmp 'info block' | grep -B 1 "$disk" | head -n 1 | cut -d : -f 1 | cut -d ' ' -f 1)

if [ "$action" = begin ]; then
  # Errno 5 is EIO. The event `none` makes the rule active from the start, without waiting for a trigger.
  rule='{"event": "none", "iotype": "write", "errno": 5}'
  blkdebug='{"driver": "blkdebug", "node-name": "lab-'$node'", "image": "'$node'", "inject-error": ['$rule']}'
  "$@" --return-value '{"execute": "blockdev-add", "arguments": '"$blkdebug"'}'
  attach_disk "lab-$node" "$@"
else
  # The current node is the blkdebug node, whose name is the image's with the prefix `lab-`.
  attach_disk "${node#lab-}" "$@"
  "$@" --return-value '{"execute": "blockdev-del", "arguments": {"node-name": "'"$node"'"}}'
fi

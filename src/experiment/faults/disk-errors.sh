#!/bin/sh
# Usage: disk-errors.sh NUMBER begin|end COMMAND…
# Makes writes to a VM's disk fail, or work again. To do so, inserts or removes a blkdebug node between the disk and
# its image (QEMU, docs/devel/blkdebug.txt).
# NUMBER is the disk index, and COMMAND is the virsh command that talks to QEMU.
set -e
disk=/machine/peripheral/virtio-disk$1/virtio-backend action=$2
shift 2
node=$("$@" --hmp 'info block' | grep -B 1 "$disk" | head -n 1 | cut -d : -f 1 | cut -d ' ' -f 1)

# Usage: attach_disk COMMAND…
# Connects the disk to the block node $target.
attach_disk() {
  drive='{"path": "'$disk'", "property": "drive", "value": "'$target'"}'
  "$@" --return-value '{"execute": "qom-set", "arguments": '"$drive"'}'
}

if [ "$action" = begin ]; then
  target=lab-$node
  error='{"event": "none", "iotype": "write", "errno": 5}'
  blkdebug='{"driver": "blkdebug", "node-name": "'$target'", "image": "'$node'", "inject-error": ['$error']}'
  "$@" --return-value '{"execute": "blockdev-add", "arguments": '"$blkdebug"'}'
  attach_disk "$@"
else
  target=${node#lab-}
  attach_disk "$@"
  "$@" --return-value '{"execute": "blockdev-del", "arguments": {"node-name": "'"$node"'"}}'
fi

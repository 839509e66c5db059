#!/bin/sh
# Usage: copy-root.sh DISK DIRECTORY
# Copies the root file system of a disk to a new directory.
set -e
disk=$1 root=$2
# This file system is on the largest partition, or on the whole disk if there are no partitions. partx(8) prints the
# start of a partition in sectors of 512 bytes.
start=$(partx --raw --noheadings --bytes --output SIZE,START "$disk" | sort -n | tail -n 1 | cut -d ' ' -f 2)
mkdir "$root" "$disk.mount"
options=ro,offset=$((${start:-0} * 512))
# An ordinary user may not use loop devices, but can mount ext4 with fuse2fs(1).
mount -o "loop,$options" "$disk" "$disk.mount" || fuse2fs "$disk" "$disk.mount" -o "$options"
# /dev stays empty, because an ordinary user may not make device nodes, and the guests make their own.
mkdir "$root/dev"
find "$disk.mount" -mindepth 1 -maxdepth 1 -not -name dev -exec cp -a -t "$root" {} +

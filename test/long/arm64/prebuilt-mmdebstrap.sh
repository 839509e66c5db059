#!/bin/sh
# Stands for mmdebstrap(1) in the emulated laptop, where a build would take an hour. It unpacks the system that
# images.ts has built with the same packages. Each such system is a disk. The last argument is the directory to fill.
set -e
for target; do
  case $target in --include=*) serial=$(printf %s "$target" | sha256sum | cut -c1-16) ;; esac
done
mkdir -p "$target"
exec tar -C "$target" --numeric-owner --exclude='./dev/*' -xf "/dev/disk/by-id/virtio-$serial"

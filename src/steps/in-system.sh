#!/bin/sh
# Usage: in-system.sh ROOT COMMAND…
# Runs COMMAND in the system below the directory ROOT, with the DNS servers and the proxy of this host.
set -e
root=$1
shift
mount -t proc proc "$root/proc"
mount --rbind /sys "$root/sys"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/run"
[ -L "$root/etc/resolv.conf" ] || touch "$root/etc/resolv.conf"
mv "$root/etc/resolv.conf" "$root/etc/resolv.conf.image"
cat /etc/resolv.conf > "$root/etc/resolv.conf"
chroot "$root" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 http_proxy="${http_proxy-}" "$@"
mv "$root/etc/resolv.conf.image" "$root/etc/resolv.conf"

#!/bin/sh
# Makes /boot/vmlinux and /boot/initrd.img in a system that has dracut(8).
. ./newest-kernel.sh
version=$(newest_kernel)
cp "/lib/modules/$version/vmlinuz" /boot/vmlinux
dracut --force --no-hostonly /boot/initrd.img "$version"

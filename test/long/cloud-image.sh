#!/bin/sh
# Builds a cloud image of Debian the way distributions do: a GPT disk with an EFI system partition,
# a kernel without gfs2, cloud-init, netplan and systemd-resolved, as a compressed qcow2. It boots with UEFI.
# Usage: cloud-image.sh IMAGE [RELEASE]
# It needs mmdebstrap, fdisk, dosfstools, mtools and qemu-utils.
set -e
image=$1
release=${2:-bookworm}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

packages=linux-image-cloud-amd64,initramfs-tools,zstd,systemd-boot-efi,systemd-sysv,systemd-resolved,dbus,udev
packages=$packages,cloud-init,cloud-guest-utils,netplan.io,openssh-server,sudo,iproute2,iputils-ping,procps
# shellcheck disable=SC2016 # mmdebstrap gives the hooks their $1.
mmdebstrap --quiet --variant=minbase --include="$packages" --dpkgopt=force-unsafe-io \
  --customize-hook='echo "LABEL=root / ext4 defaults 0 1" > "$1/etc/fstab"' \
  --customize-hook='echo "LABEL=UEFI /boot/efi vfat defaults 0 0" >> "$1/etc/fstab"' \
  --customize-hook='echo "manage_etc_hosts: true" > "$1/etc/cloud/cloud.cfg.d/01_distribution.cfg"' \
  --customize-hook='echo "locale: C.UTF-8" >> "$1/etc/cloud/cloud.cfg.d/01_distribution.cfg"' \
  --customize-hook='mkdir "$1/boot/efi" && rm -f "$1"/etc/hostname "$1"/etc/ssh/ssh_host_* && : > "$1/etc/machine-id"' \
  --customize-hook='ln -sf ../run/systemd/resolve/stub-resolv.conf "$1/etc/resolv.conf"' \
  "$release" "$work/root"

truncate --size=3G "$work/disk"
sfdisk --quiet "$work/disk" << 'END'
label: gpt
start=2048, size=262144, type=uefi
start=264192, type=4f68bce3-e8cd-4db1-96e7-fbcaf984b709
END
mke2fs -q -t ext4 -L root -E offset=$((264192 * 512)) -d "$work/root" "$work/disk" 2900M

cat > "$work/entry" << 'END'
title Debian
linux /vmlinuz
initrd /initrd.img
options root=LABEL=root console=ttyS0
END
mkfs.vfat -n UEFI -C "$work/esp" 131072 > /dev/null
mmd -i "$work/esp" ::/EFI ::/EFI/BOOT ::/loader ::/loader/entries
mcopy -i "$work/esp" "$work/root/usr/lib/systemd/boot/efi/systemd-bootx64.efi" ::/EFI/BOOT/BOOTX64.EFI
mcopy -i "$work/esp" "$work"/root/boot/vmlinuz-* ::/vmlinuz
mcopy -i "$work/esp" "$work"/root/boot/initrd.img-* ::/initrd.img
mcopy -i "$work/esp" "$work/entry" ::/loader/entries/debian.conf
dd if="$work/esp" of="$work/disk" bs=1M seek=1 conv=notrunc status=none
qemu-img convert -c -O qcow2 "$work/disk" "$image"

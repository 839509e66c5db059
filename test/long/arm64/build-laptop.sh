#!/bin/sh
# Usage: build-laptop.sh DIRECTORY
# Builds a virtual machine with Debian 13 for arm64: `disk`, `kernel` and `initrd` in DIRECTORY. It has what lab needs,
# and the ordinary user ada. The ssh key `key` in DIRECTORY logs in as ada and as root.
set -e
cd "$1"
ssh-keygen -q -t ed25519 -N '' -f key
mkdir -p skeleton/etc/tiny-initramfs skeleton/etc/systemd/network skeleton/etc/ssh/sshd_config.d
printf 'AUTO_MODULES=no\nINCLUDE_MODULES=virtio_pci,virtio_blk,ext4\n' > skeleton/etc/tiny-initramfs/tiny-initramfs.conf
printf '[Match]\nType=ether\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2\n' \
  > skeleton/etc/systemd/network/a.network
echo 'AuthorizedKeysFile /etc/ssh/key.pub' > skeleton/etc/ssh/sshd_config.d/key.conf
cp key.pub skeleton/etc/ssh

packages=linux-image-cloud-arm64,tiny-initramfs,systemd-sysv,udev,dbus,libpam-systemd,openssh-server,nodejs
packages=$packages,mmdebstrap,e2fsprogs,slirp4netns,iproute2,procps,netbase,uidmap
# shellcheck disable=SC2016 # mmdebstrap gives the hooks their $1.
mmdebstrap --arch=arm64 --skip=check/qemu --variant=apt --include="$packages" --dpkgopt=force-unsafe-io \
  --setup-hook='sync-in skeleton /' \
  --customize-hook='chroot "$1" useradd --create-home ada' \
  --customize-hook='chroot "$1" systemctl enable systemd-networkd' \
  --customize-hook='echo laptop > "$1/etc/hostname"' \
  trixie root

cp root/boot/vmlinuz-* kernel
cp root/boot/initrd.img-* initrd
mke2fs -q -t ext4 -d root disk 16G
rm -rf --one-file-system root skeleton

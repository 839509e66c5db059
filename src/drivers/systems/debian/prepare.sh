#!/bin/sh
# Usage: prepare.sh PACKAGE…
# Installs the packages in a cloud image of Debian, and makes /boot/vmlinux and /boot/initrd.img.
set -e
. ../newest-kernel.sh

# With grub.cfg, the kernel package would run update-grub, which fails outside of a booted system.
rm -f /boot/grub/grub.cfg
# policy-rc.d keeps packages from starting their services (invoke-rc.d(8)).
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
export DEBIAN_FRONTEND=noninteractive
apt-get update --quiet
apt-get install --yes --no-install-recommends "$@"
apt-get clean
rm /usr/sbin/policy-rc.d

version=$(newest_kernel)
cp "/boot/vmlinuz-$version" /boot/vmlinux
mkinitramfs -o /boot/initrd.img "$version"

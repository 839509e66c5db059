#!/bin/sh
# Usage: prepare.sh PACKAGE…
# Installs the packages in a cloud image of Red Hat Enterprise Linux 9, and makes /boot/vmlinux and /boot/initrd.img.
set -e
dnf --assumeyes --setopt=install_weak_deps=False --enablerepo=highavailability,resilientstorage install "$@"
dnf clean all
. ../boot-by-dracut.sh

#!/bin/sh
# Usage: prepare.sh PACKAGE…
# Installs the packages in a cloud image of openSUSE, and makes /boot/vmlinux and /boot/initrd.img.
set -e
# `--force-resolution` lets zypper remove kernel-default-base from the image, because it conflicts with kernel-default.
zypper --non-interactive install --no-recommends --force-resolution "$@"
zypper clean --all
. ../boot-by-dracut.sh

#!/bin/sh
# Usage: unshare --mount sh with-qemu-user.sh COMMAND…
# Runs a command that may start programs for arm64, through qemu-user-static. Linux forgets the rule for these programs
# when the last mount of binfmt_misc ends, so the machine is afterwards as it was.
set -e
mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
[ -e /proc/sys/fs/binfmt_misc/qemu-aarch64 ] ||
  cat /usr/lib/binfmt.d/qemu-aarch64.conf > /proc/sys/fs/binfmt_misc/register
# This processor has no pointer authentication, which is slow to emulate.
QEMU_CPU=cortex-a57 exec "$@"

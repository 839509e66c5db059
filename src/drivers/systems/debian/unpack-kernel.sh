#!/bin/sh
# Usage: unpack-kernel.sh VERSION IMAGE
# Debian runs this script whenever it installs a kernel (Debian kernel policy, /etc/kernel/postinst.d). The script
# unpacks the kernel once. Otherwise libxl would unpack it at every boot, which takes 5 s of 16 without KVM.
set -e
image=$2

# Usage: at OFFSET SIZE
# Prints a number from the header of the kernel.
at() { od -An -t"u$2" -j"$1" -N"$2" "$image" | tr -d ' '; }

# The header of a bzImage tells where the packed kernel is: setup_sects at byte 497, payload_offset at 584,
# payload_length at 588 (Linux, Documentation/arch/x86/boot.rst). The last four bytes of the packed kernel are its
# unpacked size, which xz must not read.
# If the kernel is not packed with xz, the script copies it unchanged, and drops the complaint of xz.
{
  tail -c +$((($(at 497 1) + 1) * 512 + $(at 584 4) + 1)) "$image" | head -c $(($(at 588 4) - 4)) | xz -dc
} > /boot/vmlinux.new 2> /dev/null || cp "$image" /boot/vmlinux.new
mv /boot/vmlinux.new /boot/vmlinux

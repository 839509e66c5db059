#!/bin/sh
# Usage: add-packages.sh ROOT PACKAGES [PATH TEXT]… -- HOOK…
# Writes each TEXT to its PATH in the Debian root filesystem ROOT, installs the space-separated PACKAGES there, then
# runs each HOOK script with ROOT as its argument. Run this in new mount and PID namespaces, so that no mounts or
# processes outlive it.
set -e
root=$1 packages=$2
shift 2
unset TMPDIR
export HOME=/root DEBIAN_FRONTEND=noninteractive

while [ "$1" != -- ]; do
  mkdir -p "$root${1%/*}"
  printf %s "$2" > "$root$1"
  shift 2
done
shift

mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
for directory in run var/lib/apt/lists var/cache/apt; do mount -t tmpfs -o mode=755 tmpfs "$root/$directory"; done
# Packages expect the directories that systemd creates at boot. Without /run/lock, the symlink /var/lock would dangle.
mkdir -m 1777 "$root/run/lock"
chroot "$root" systemd-tmpfiles --create --prefix=/run
# apt must resolve the mirror the same way as this machine. These files are replaced later on each guest.
for file in /etc/hosts /etc/resolv.conf; do [ ! -e $file ] || cp --remove-destination $file "$root$file"; done

# Prevent packages from starting daemons (invoke-rc.d(8)).
printf '#!/bin/sh\nexit 101\n' > "$root/usr/sbin/policy-rc.d"
chmod 755 "$root/usr/sbin/policy-rc.d"
chroot "$root" apt-get update --error-on=any -o Acquire::Languages=none
# shellcheck disable=SC2086 # Each package is an argument.
chroot "$root" apt-get install --yes --no-install-recommends -o Dpkg::Use-Pty=0 -o Acquire::Languages=none $packages
rm "$root/usr/sbin/policy-rc.d"

# If a package pulled in a newer kernel, keep only its initrd so that VMs boot that kernel.
find "$root/boot" -name 'initrd.img-*' -print0 | sort -zV | head -z -n -1 | xargs -0r rm
for hook; do sh -c "$hook" sh "$root"; done

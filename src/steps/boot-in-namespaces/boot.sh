#!/bin/sh
# Usage: boot.sh MARK HOSTNAME LEAVE_MACHINE [FROM TO]…
# Runs in the directory of a box, after gather.sh, and with the same MARK, FROM, TO and INSIDE_BOX. Makes the root
# directory of the box, and starts its systemd there. LEAVE_MACHINE is the text of the Perl program that does the last.
# For a container, MEMORY_KIB is its memory. WITH_ROOT is a command that gets the root directory before the boot.
set -e
. ./bind.sh
. ./devices.sh

# Makes a directory and those above it. Root in the box may have replaced directories by links. Before pivot_root(2),
# such a link leads to a file of the machine. So the function replaces links by real directories.
directory() {
  case $1 in */*) directory "${1%/*}" ;; esac
  [ ! -L "$1" ] || rm "$1"
  [ -d "$1" ] || mkdir "$1"
}

# Mounts a controller of cgroups v1, if the machine has it and the box may make cgroups there. The box can then limit
# its containers (container/limit.sh). A box works without the controller, so an error is only printed.
controller_v1() {
  grep -q ":$1:" proc/self/cgroup || return 0
  mkdir -p "run/cgroups-v1/$1"
  if mount -t cgroup -o "$1" cgroup "run/cgroups-v1/$1"; then
    [ ! -w "run/cgroups-v1/$1" ] || return 0
    # umount(8) looks a relative path up, and uses the absolute one, which root may have closed.
    umount --no-canonicalize "/proc/self/cwd/run/cgroups-v1/$1"
  fi
  rmdir "run/cgroups-v1/$1"
}

hostname "$2"
leave_machine=$3
shift 3
mkdir -p root work
layers=machine/system
for layer in machine/layers/*; do
  [ ! -d "$layer" ] || layers=$layer:$layers
done
# The paths are relative, because the options of mount(8) cannot contain all characters of a path.
mount -t overlay -o "lowerdir=$layers,upperdir=changes,workdir=work,userxattr" overlay root
for path in proc sys run tmp dev; do directory "root/$path"; done
while [ $# -gt 0 ]; do
  directory "root${2%/*}"
  [ ! -L "root$2" ] || rm "root$2"
  bind "machine/files$2" "root$2"
  shift 2
done
# This comes before /proc, whose links lead out. The boot goes on after an error, which `lab up` then reports.
[ -z "$INSIDE_BOX" ] || [ -z "$WITH_ROOT" ] || $WITH_ROOT root || true

# Without -P, sh would use the absolute path, which root may have closed.
cd -P root
mount -t proc proc proc
# If /sys is read-only, systemd starts no udev, which has no work in a container.
mount -t sysfs ${INSIDE_BOX:+-r} sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
# A tmpfs takes up to half of the memory, as in a machine.
size=${INSIDE_BOX:+,size=$((${MEMORY_KIB:-0} / 2))k}
mount -t tmpfs -o "mode=755$size" tmpfs run
# systemd makes keyrings for each service. Linux allows a user only 200 keys, for all boxes and containers together.
mkdir -p run/systemd/system/service.d
printf '[Service]\nKeyringMode=inherit\n' > run/systemd/system/service.d/keyring.conf
# A container needs its own id for each boot. Otherwise journalctl(1) would take all boots for one. A box goes without
# it, because Linux allows no user namespace to mount proc(5) if a file in /proc is covered.
if [ -n "$INSIDE_BOX" ]; then
  cp proc/sys/kernel/random/uuid run/boot-id
  mount --bind run/boot-id proc/sys/kernel/random/boot_id
else
  # The /tmp of a container is on the disk, as that of a machine is.
  mount -t tmpfs tmpfs tmp
  for controller in memory pids; do controller_v1 "$controller"; done
fi

mount -t tmpfs -o "mode=755$size" tmpfs dev
for device in $devices; do
  [ "$device" != kvm ] || [ -z "$INSIDE_BOX" ] || continue
  [ ! -e "../machine/dev/$device" ] || bind "../machine/dev/$device" "dev/$device"
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
mount -t tmpfs -o "mode=1777$size" tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd

# Programs of the box can read in /proc/1/environ with which variables perl started.
exec env -i "$(command -v perl)" -e "$leave_machine" ${INSIDE_BOX:+container}

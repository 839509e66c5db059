#!/bin/sh
# Usage: print-if-renamable.sh PATH [USER_MOUNT…]
# `lab check` hides a resource's files to see how its agent copes. This script prints PATH, without a trailing slash,
# if it is safe to rename for that test. Data and configuration are safe; OS files, mounts and widely shared
# directories are not. Each USER_MOUNT is a directory that is mounted from the user's machine.
path=${1%/}
shift

# Usage: print_device --mountpoint|--target PATH
print_device() {
  findmnt --noheadings --output MAJ:MIN "$1" "$2" | tail -n 1
}

# Usage: is_in_user_mount PATH USER_MOUNT
is_in_user_mount() {
  case $1 in "$(readlink -f "$2")"/*) return 0 ;; esac
  # A resource may have bind-mounted the user's directory elsewhere. Both paths then have the same device.
  mount_device=$(print_device --mountpoint "$2")
  [ -n "$mount_device" ] && [ "$mount_device" = "$(print_device --target "$1")" ]
}

# Usage: is_system_path PATH
is_system_path() {
  case $1 in
    /usr/local/*/* | /usr/share/*/*) return 1 ;;
    /dev/* | /proc/* | /sys/* | /run/* | /usr/* | /bin/* | /sbin/* | /lib*) return 0 ;;
    /var/lib | /var/log | /var/tmp | /var/cache | /var/spool | /var/lib/pacemaker*) return 0 ;;
    /etc/passwd | /etc/hosts) return 0 ;;
    /*/*) return 1 ;;
    *) return 0 ;;
  esac
}

# Usage: contains_no_mount PATH
contains_no_mount() {
  awk -v path="$1" '$2 == path || index($2, path "/") == 1 { exit 1 }' /proc/self/mounts
}

[ -f "$path" ] || [ -d "$path" ] || exit 0
# Check both ends of a symlink: one in /usr/bin belongs to the OS, wherever it points.
target=$(readlink -f "$path")
parent=$(realpath "$(dirname "$path")")
for location in "$target" "${parent%/}/${path##*/}"; do
  if is_system_path "$location"; then exit 0; fi
  for user_mount; do
    if is_in_user_mount "$location" "$user_mount"; then exit 0; fi
  done
done
if contains_no_mount "$target"; then echo "$path"; fi

#!/bin/sh
# Usage: print-if-renamable.sh PATH [MOUNTED…]
# Prints PATH without a trailing slash if it is safe to rename. Data and configuration are safe; OS files, mounts
# and widely shared directories are not. Each MOUNTED argument is one of the user's mounted directories.
path=${1%/}
shift
[ -f "$path" ] || [ -d "$path" ] || exit 0
real=$(readlink -f "$path")
# A symlink in /usr/bin belongs to the OS, wherever it points.
for place in "$real" "$(realpath "$(dirname "$path")" | sed 's,^/$,,')/${path##*/}"; do
  for mounted; do
    case $place in "$(readlink -f "$mounted")"/*) exit 0 ;; esac
    # A resource may have bind-mounted the user's directory elsewhere. Both paths then have the same device.
    device=$(findmnt --noheadings --output MAJ:MIN --mountpoint "$mounted" | tail -n 1)
    of_place=$(findmnt --noheadings --output MAJ:MIN --target "$place" | tail -n 1)
    [ -z "$device" ] || [ "$device" != "$of_place" ] || exit 0
  done
  case $place in
    /usr/local/*/* | /usr/share/*/*) ;;
    /dev/* | /proc/* | /sys/* | /run/* | /usr/* | /bin/* | /sbin/* | /lib*) exit 0 ;;
    /var/lib | /var/log | /var/tmp | /var/cache | /var/spool | /var/lib/pacemaker* | /etc/passwd | /etc/hosts) exit 0 ;;
    /*/*) ;;
    *) exit 0 ;;
  esac
done
awk -v path="$real" '$2 == path || index($2, path "/") == 1 { exit 1 }' /proc/self/mounts && echo "$path"
exit 0

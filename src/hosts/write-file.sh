#!/bin/sh
# Usage: write-file.sh PATH MODE BYTES [any-owner]
# Atomically writes stdin, which is BYTES long, to a file. Requires POSIX sh, 2007-era coreutils and LC_ALL=C.
# Exits with 46 if another user could redirect the path. With `any-owner`, only a world-writable directory
# or a symlink that enter-directory.sh refuses counts.
set -e
. ./enter-directory.sh
path=$1 mode=$2 bytes=$3 any_owner=$4
dir=${path%/*}
[ -n "$dir" ] || dir=/

# List the file's ancestor directories, both as given and with symlinks resolved.
existing=$dir
while [ ! -d "$existing" ]; do
  existing=${existing%/*}
  [ -n "$existing" ] || existing=/
done
cd -P "$existing"
set -- /
for variant in "$dir" "$PWD"; do
  remaining=${variant#/}/ ancestor=
  while [ -n "$remaining" ]; do
    ancestor=$ancestor/${remaining%%/*} remaining=${remaining#*/}
    set -- "$@" "$ancestor"
  done
done

# Anyone who can rename one of these directories could redirect the write. Each must therefore be owned by root or
# the current user, and be writable only by them or their groups, unless it is sticky like /tmp.
# The first line from stat(1) identifies the current user and group, who own /proc/self/. Errors are discarded
# because the deepest directories may not exist yet.
stat -c '%u %g %A %n' /proc/self/ "$@" 2> /dev/null | {
  read -r my_uid my_gid _
  while read -r owner group permissions name; do
    problem=
    [ -z "$any_owner" ] || owner=0 group=0
    case $owner in 0 | "$my_uid") ;; *) problem="is owned by user $owner" ;; esac
    case $permissions in
    d????????[tT]) ;;
    d???????w?) problem='is world-writable' ;;
    d????w???*) case $group in 0 | "$my_gid") ;; *) problem="is writable by group $group" ;; esac ;;
    esac
    [ -z "$problem" ] || { echo "$name $problem" >&2; exit 46; }
  done
}

if [ -n "$any_owner" ]; then
  enter_directory "$dir" create
  dir=. path=./${path##*/}
fi
[ -d "$dir" ] || (umask 022; mkdir -p "$dir")

# Write a temporary file that is no more permissive than MODE. `set -C` makes the shell create it with O_EXCL.
temp="$dir/.lab.$$.tmp"
trap 'rm -f "$temp"' EXIT
if [ -e "$temp" ] || [ -L "$temp" ]; then rm -f "$temp"; fi
# A large file may be a disk image, so write it sparsely. 2007-era dd(1) does not support this.
conv=fsync
if [ "$bytes" -gt 1048576 ] && dd conv=sparse if=/dev/null 2> /dev/null; then conv=fsync,sparse; fi
(umask "$(printf %o $((0777 & ~0$mode)))"
set -C
dd bs=64k conv=$conv > "$temp")
# Verify the size because stdin is truncated if lab dies.
found=$(stat -c '%s %a' "$temp")
[ "${found% *}" = "$bytes" ]
[ "${found#* }" = "$mode" ] || chmod "$mode" "$temp"

# If PATH is a symlink, -T replaces the link itself, even if it points to a directory.
mv -fT "$temp" "$path"
trap - EXIT
# sync(1) has accepted directories since coreutils 8.24. Older versions sync everything.
sync "$dir"

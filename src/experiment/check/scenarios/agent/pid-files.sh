#!/bin/sh
# Usage: pid-files.sh PID [PATH…]
# Finds a server's PID files: prints the files under /run or among the PATHs that contain nothing but this PID.
command -v find > /dev/null || { echo 'find is not installed in the guest' >&2; exit 1; }
pid=$1
shift
# Files may disappear during the search, and a PATH may not exist. Any other find(1) error is fatal.
errors=$(mktemp) || exit
trap 'rm -f "$errors"' EXIT
{
  find /run -xdev -path /run/systemd -prune -o -type f -size -16c -print
  [ $# = 0 ] || find "$@" -maxdepth 1 -type f -size -16c
} 2> "$errors" | while read -r file; do
  [ "$(tr -d ' \n\0' < "$file")" != "$pid" ] || readlink -f "$file"
done | sort -u
# Fail if there were any other errors.
! grep -v 'No such file or directory\|Not a directory' "$errors" >&2

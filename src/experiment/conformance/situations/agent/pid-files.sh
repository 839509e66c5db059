#!/bin/sh
# Usage: pid-files.sh PID [PATH…]
# Prints the files below /run, and among the paths, that contain only this process id.
command -v find > /dev/null || { echo 'the guest has no find' >&2; exit 1; }
pid=$1
shift
# The errors of find(1) are dropped, because files vanish meanwhile, and a parameter may name a missing one.
{
  find /run -xdev -path /run/systemd -prune -o -type f -size -16c -print
  [ $# = 0 ] || find "$@" -maxdepth 1 -type f -size -16c
} 2> /dev/null | while read -r file; do
  [ "$(tr -d ' \n\0' < "$file")" != "$pid" ] || readlink -f "$file"
done | sort -u

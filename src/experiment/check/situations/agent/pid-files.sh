#!/bin/sh
# Usage: pid-files.sh PID [PATH…]
# Prints the files below /run, and among the paths, that contain only this process id.
pid=$1
shift
{
  find /run -xdev -path /run/systemd -prune -o -type f -size -16c -print
  [ $# = 0 ] || find "$@" -maxdepth 1 -type f -size -16c
} 2> /dev/null | while read -r file; do
  [ "$(tr -d ' \n\0' < "$file")" != "$pid" ] || readlink -f "$file"
done | sort -u

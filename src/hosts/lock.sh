#!/bin/sh
# Usage: lock.sh LOCK WORK_LOCK OWNER SECONDS
# Takes the lock of a lab: holds flock(1) on the file LOCK until stdin ends. So the lock ends when lab ends or loses the
# connection. The script writes OWNER into the file, which tells other runs who has the lock.
# Exit codes: 44 if another run has the lock, 45 if WORK_LOCK is not free after SECONDS.
lock=$1 work_lock=$2 owner=$3 seconds=$4
[ -d "${lock%/*}" ] || mkdir -p "${lock%/*}" || exit 1
# Only the owner may open the files, because flock needs no more than the right to read.
umask 077
exec 9>> "$lock" 8>> "$work_lock" || exit 1
flock -n 9 || { cat "$lock"; exit 44; }
# The previous holder may have deleted the file after this script opened it. Then this lock protects nothing.
# shellcheck disable=SC3013 # dash and bash have -ef.
[ /proc/self/fd/9 -ef "$lock" ] || exit 44
printf '%s' "$owner" > "$lock"

# Each command of a run shares the work lock while it runs (`withWorkLock` in lock.ts). If a run is killed, its last
# command may go on, and the next run waits here. If lab ends during the wait, the broken pipe ends this script.
until flock -w 5 8; do
  echo waiting
  seconds=$((seconds - 5))
  [ $seconds -gt 0 ] || exit 45
done
exec 8>&-
echo held

# A line arrives on stdin only after `lab destroy`.
if read -r _; then
  rm -f "$lock" "$work_lock"
  # The directory stays if other files are in it.
  rmdir --ignore-fail-on-non-empty "${lock%/*}"
else
  : > "$lock"
fi

#!/bin/sh
# Usage: lock.sh LOCK WORK_LOCK OWNER SECONDS [SILENCE]
# Takes the lock of a lab: holds flock(1) on the file LOCK until stdin ends. So the lock ends when lab ends or loses the
# connection. The script writes OWNER into the file, which tells other runs who has the lock.
# With SILENCE, lab sends a line each second, and the lock also ends after so many seconds without one. TCP alone would
# need 15 minutes to 2 hours to notice that lab is gone.
# Exit codes: 44 if another run has the lock, 45 if WORK_LOCK is not free after SECONDS.
lock=$1 work_lock=$2 owner=$3 seconds=$4 silence=$5

# Ends the ssh connection over which the process $1 was started. Its parent is then named `sshd: ada@notty`. The
# function drops errors, because the process may have ended.
end_connection() {
  parent=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$1/status")
  ! grep -aq '^sshd[^ ]*: [^ ]*@' "/proc/$parent/cmdline" || kill "$parent"
} 2> /dev/null

# Ends the connections of a run that has gone silent. Its commands would otherwise wait for their input, and keep the
# work lock. And a command that is still on its way must not arrive after the next run has begun.
end_silent_run() {
  end_connection $$
  [ -n "$is_held" ] || return
  for fd in /proc/[0-9]*/fd/8; do
    pid=${fd#/proc/}
    # shellcheck disable=SC3013 # dash and bash have -ef.
    [ ! "$fd" -ef "$work_lock" ] || end_connection "${pid%%/*}"
  done
}

# Waits for the next lines of lab, and puts them into `lines`. Fails if stdin has ended, or if lab is silent.
# The file of the work lock counts the signs of life, so that other runs can see them.
receive() {
  [ -n "$silence" ] || { read -r lines; return; }
  # RHEL 5 has no timeout(1). dd(1) reads all lines that have arrived, and its stderr has only statistics.
  if command -v timeout > /dev/null; then set -- timeout "$silence"; fi
  lines=$(exec "$@" dd bs=65536 count=1 2> /dev/null 8>&- 9>&-) || end_silent_run
  [ -n "$lines" ] || return
  signs=$((signs + 1))
  echo $signs > "$work_lock"
  echo alive
}

# Waits for the lock while its holder gives no sign of life. Fails at once if that holder needs to give none.
outwait_silent_holder() {
  [ -s "$work_lock" ] || return
  last_sign=$(cat "$work_lock")
  for second in $(seq 40); do
    ! flock -w 1 9 || return 0
    [ "$(cat "$work_lock")" = "$last_sign" ] || return
    # lab needs answers too. A holder that waits for the work lock counts a sign only every 5 s.
    if [ "$second" -lt 7 ]; then echo alive; else echo silent; fi
  done
  return 1
}

[ -d "${lock%/*}" ] || mkdir -p "${lock%/*}" || exit 1
# Only the owner may open the files, because flock needs no more than the right to read.
umask 077
exec 9>> "$lock" || exit 1
flock -n 9 || outwait_silent_holder || { cat "$lock"; exit 44; }
# The previous holder may have deleted the file after this script opened it. Then this lock protects nothing.
# shellcheck disable=SC3013 # dash and bash have -ef.
[ /proc/self/fd/9 -ef "$lock" ] || exit 44
printf '%s' "$owner" > "$lock"
# Open this file only now, because end_silent_run takes each process that has it open for a command of its own run.
exec 8>> "$work_lock" || exit 1
is_held='' signs=0
printf '%s' "${silence:+0}" > "$work_lock"

# Each command of a run shares the work lock while it runs (`withWorkLock` in lock.ts). If a run is killed, its last
# command may go on, and the next run waits here. If lab ends during the wait, the broken pipe ends this script.
until flock -w 5 8; do
  echo waiting
  [ -z "$silence" ] || receive || exit 1
  seconds=$((seconds - 5))
  [ $seconds -gt 0 ] || exit 45
done
exec 8>&-
is_held=yes
echo held

while receive; do
  # lab sends this line after `lab destroy`.
  case $lines in *gone*)
    rm -f "$lock" "$work_lock"
    # The directory stays if other files are in it.
    exec rmdir --ignore-fail-on-non-empty "${lock%/*}"
    ;;
  esac
done
: > "$lock"

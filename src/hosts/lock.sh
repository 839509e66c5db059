#!/bin/sh
# Usage: lock.sh LOCK WORK_LOCK OWNER SECONDS [HEARTBEAT_TIMEOUT [KEYS]]
# Acquires a lab's lock and holds it until stdin closes, so the lock is released when lab exits or disconnects.
#   LOCK (fd 9)        the file that one run holds an exclusive flock(1) on. It contains OWNER, for other runs to show.
#   WORK_LOCK (fd 8)   the file that each running command holds a shared lock on (work-lock.ts). A command can outlive a
#                      killed run, so the next run waits up to SECONDS for it. The file contains the heartbeat count.
# With HEARTBEAT_TIMEOUT, lab sends a line every second, and the lock expires after that many seconds without one.
# TCP alone would take 15 minutes to 2 hours to notice that lab is gone.
# An experiment, such as `lab check`, holds LOCK across many runs. Its OWNER has lines of the form `admits KEY`, and a
# run that has one of those in KEYS (separated by spaces) acquires LOCK.inner instead. Experiments can be nested.
#
# The script prints these lines for lab:
#   held      the lock has been acquired
#   waiting   a killed run's command is still running
#   silent    the holder's heartbeat has stalled, so its lock is about to expire
#   alive     this script's own heartbeat
# lab sends `gone` after `lab destroy`, to have the lock files removed.
# Exit codes: 44 if another run holds the lock, 45 if WORK_LOCK is still busy after SECONDS.
lock=$1 work_lock=$2 owner=$3 seconds=$4 heartbeat_timeout=$5 keys=$6

# Kills the SSH connection that started process $1, whose parent then has a title like `sshd: ada@notty`. Errors are
# discarded because the process may have exited.
kill_connection() {
  parent=$(sed -n 's/^PPid:[^0-9]*//p' "/proc/$1/status")
  ! grep -aq '^sshd[^ ]*: [^ ]*@' "/proc/$parent/cmdline" || kill "$parent"
} 2> /dev/null

# Kills an unresponsive run's connections. Otherwise its commands would block on input while holding the work lock,
# and a command still in transit could arrive after the next run has started.
kill_unresponsive_run() {
  kill_connection $$
  [ -n "$is_held" ] || return
  for fd in /proc/[0-9]*/fd/8; do
    pid=${fd#/proc/}
    # shellcheck disable=SC3013 # dash and bash have -ef.
    [ ! "$fd" -ef "$work_lock" ] || kill_connection "${pid%%/*}"
  done
}

# Copies the available input. Fails if none arrives within HEARTBEAT_TIMEOUT. RHEL 5 has no timeout(1).
# The reader has its own process group so that it can be killed. dd(1) prints only statistics to stderr.
read_available() {
  exec 5<&0 8>&- 9>&- 2> /dev/null
  sleep "$heartbeat_timeout" > /dev/null &
  timer=$!
  # shellcheck disable=SC2016 # The inner shell expands this.
  setsid sh -c 'dd bs=65536 count=1; kill -s KILL "$0"' "$timer" <&5 &
  # The reader kills the timer once input has arrived, so a failed wait means success.
  wait "$timer" || return 0
  kill -s KILL -- "-$!"
  return 1
}

# Reads lab's next lines into `lines`. Fails on EOF or a heartbeat timeout.
# The heartbeat count is written to the work lock file, where other runs can see it.
receive() {
  [ -n "$heartbeat_timeout" ] || { read -r lines; return; }
  lines=$(read_available) || kill_unresponsive_run
  [ -n "$lines" ] || return
  heartbeats=$((heartbeats + 1))
  echo $heartbeats > "$work_lock"
  echo alive
}

# Waits for the lock as long as its holder's heartbeat is stalled. Fails immediately if the holder does not use
# heartbeats.
wait_for_stalled_holder() {
  [ -s "$work_lock" ] || return
  last_heartbeat=$(cat "$work_lock")
  # A stalled holder gives up after its 25 s heartbeat timeout, so 40 s is enough.
  for second in $(seq 40); do
    ! flock -w 1 9 || return 0
    [ "$(cat "$work_lock")" = "$last_heartbeat" ] || return
    # lab expects heartbeats in return. A holder that is waiting for the work lock records one only every 5 s.
    if [ "$second" -lt 7 ]; then echo alive; else echo silent; fi
  done
  return 1
}

is_admitted() {
  for key in $keys; do
    case $(cat "$lock") in *"admits $key"*) return 0 ;; esac
  done
  return 1
}

[ -d "${lock%/*}" ] || mkdir -p "${lock%/*}" || exit 1
# Restrict the files to their owner: read access is enough to take a flock.
umask 077
exec 9>> "$lock" || exit 1
while ! flock -n 9 && is_admitted; do
  lock=$lock.inner
  exec 9>> "$lock" || exit 1
done
flock -n 9 || wait_for_stalled_holder || { cat "$lock"; exit 44; }
# The previous holder may have deleted the file after it was opened here, in which case the lock protects nothing.
# shellcheck disable=SC3013 # dash and bash have -ef.
[ /proc/self/fd/9 -ef "$lock" ] || exit 44
# A run may outlive the experiment that admitted it. If both were killed, it needs a moment to release its lock.
for inner in "$lock".inner*; do
  [ -e "$inner" ] || continue
  flock -w 2 7 7>> "$inner" || { cat "$inner"; exit 44; }
  rm -f "$inner"
done
printf '%s' "$owner" > "$lock"
# Do not open this earlier: kill_unresponsive_run takes any process that has it open for one of its run's commands.
exec 8>> "$work_lock" || exit 1
is_held='' heartbeats=0
printf '%s' "${heartbeat_timeout:+0}" > "$work_lock"

# Wait for the commands of a killed run. If lab exits during the wait, the broken pipe terminates this script.
until flock -w 5 8; do
  echo waiting
  [ -z "$heartbeat_timeout" ] || receive || exit 1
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
    # Keep the directory if it contains other files.
    exec rmdir --ignore-fail-on-non-empty "${lock%/*}"
    ;;
  esac
done
# An admitted `lab destroy` deletes the file, and another run may have created it again.
# shellcheck disable=SC3013 # dash and bash have -ef.
[ /proc/self/fd/9 -ef "$lock" ] || exit 0
case $lock in
  *.inner) rm -f "$lock" ;;
  *) : > "$lock" ;;
esac

#!/bin/sh
# Usage: kill-units.sh UNIT…
# Simulates a crash by killing all processes in these systemd units at once. Fails if there are none or if any survives.

# Prints the PIDs whose /proc/PID/cgroup names a unit's cgroup or one below it. sed escapes the name for the regular
# expression. grep ignores missing files, because a process may exit during the scan.
list_pids() {
  for unit; do
    cgroup=$(systemctl show --property ControlGroup --value "$unit") || exit
    [ -z "$cgroup" ] || grep -lsE ":.*$(echo "$cgroup" | sed 's/[.\\]/\\&/g')(/|\$)" /proc/[0-9]*/cgroup | cut -d / -f 3
  done
}

# Suspend everything first, since a child may clean up when its parent dies. The second pass catches new children.
for _ in 1 2; do
  pids=$(list_pids "$@") || exit
  [ -n "$pids" ] || { echo "no running processes in $*" >&2; exit 1; }
  # shellcheck disable=SC2086 # kill fails for a process that has just exited. The last loop checks for survivors.
  kill -STOP $pids
done
# shellcheck disable=SC2086
kill -KILL $pids
for pid in $pids; do
  # tail exits once the process is gone.
  timeout 30 tail --pid "$pid" --sleep-interval 0.1 --follow /dev/null ||
    { echo "process $pid is still running" >&2; exit 1; }
done

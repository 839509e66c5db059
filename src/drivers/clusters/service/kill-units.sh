#!/bin/sh
# Usage: kill-units.sh UNIT…
# Kills all processes of these units. Fails if no unit has a main process, or if one of them survives.
pids=
for unit; do
  pid=$(systemctl show --property MainPID --value "$unit") || exit
  [ "${pid:-0}" != 0 ] || continue
  pids="$pids $pid"
  # systemctl may fail because of a process that has just ended. The loop below tells whether the signal worked.
  systemctl kill --signal KILL "$unit"
done
[ -n "$pids" ] || { echo "no process runs in $*" >&2; exit 1; }
for pid in $pids; do
  timeout 30 tail --pid "$pid" --sleep-interval 0.1 --follow /dev/null ||
    { echo "the process $pid still runs" >&2; exit 1; }
done

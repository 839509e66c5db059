#!/bin/sh
# Usage: hold-test-lock.sh LOCK MARKER SECONDS [WORKER_DIRECTORY…]
# Ensures that only one `lab test` or `lab check` uses a lab at a time. Waits up to SECONDS for a flock(1) on the file
# LOCK, and holds it until stdin closes, which happens whenever lab exits, even on SIGKILL. Then cleans up after the
# run: kills the test processes that carry MARKER, and the sandbox of each worker cluster.
# Prints `held`, or the reason the file is unusable. stderr is not read because the cleanup runs after lab has
# exited.
. ../../sandbox/host/kill-sandbox.sh
. ./kill-marked-processes.sh
lock=$1 marker=$2 seconds=$3
shift 3

# Restrict the file to its owner, since anyone who can read it can lock it.
umask 077
{ command exec 9>> "$lock" && chmod 600 "$lock" && flock -w "$seconds" 9; } 2>&1 || exit
echo held
read -r _

kill_marked_processes "$marker"
for worker in "$@"; do
  kill_sandbox "$worker/"
  # If lab was killed, one of its commands may be about to start the sandbox. That command holds the work lock until
  # it exits (hosts/work-lock.ts).
  if [ -e "$worker.lock.work" ]; then flock -w 60 "$worker.lock.work" true; fi
  kill_sandbox "$worker/"
done

#!/bin/sh
# Usage: clean-up-on-exit.sh MARKER [WORKER_DIRECTORY…]
# Waits until stdin closes, which happens whenever lab exits, even on SIGKILL. Then it cleans up:
# - It kills the test processes, which have MARKER in their environment variable LAB_TEST_MARKER.
# - It kills the workers: temporary copies of the lab that run tests in parallel, each in its own sandbox.
. ../../places/sandbox/host/kill-sandbox.sh
. ./kill-marked-processes.sh
marker=$1
shift

read -r _

kill_marked_processes "$marker"
for worker in "$@"; do
  kill_sandbox "$worker/"
  # If lab was killed, one of its commands may be about to start the sandbox. Every running command holds a lock on
  # this file (hosts/work-lock.ts), so wait for it and kill the sandbox again.
  if [ -e "$worker.lock.work" ]; then flock -w 60 "$worker.lock.work" true; fi
  kill_sandbox "$worker/"
done

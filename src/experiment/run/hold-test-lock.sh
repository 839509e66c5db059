#!/bin/sh
# Usage: hold-test-lock.sh LOCK MARKER SECONDS [WORKER_DIRECTORY…]
# Ensures that only one `lab test` or `lab check` uses a lab at a time. Waits up to SECONDS for a flock(1) on the file
# LOCK, and holds it until stdin closes, which happens whenever lab exits, even on SIGKILL. Then it cleans up:
# - It kills the test processes, which have MARKER in their environment variable LAB_TEST_MARKER.
# - It kills the workers: temporary copies of the lab that run tests in parallel, each in its own sandbox.
# Prints `held`, or the reason the file is unusable. stderr is not read because the cleanup runs after lab has exited.
. ../../sandbox/host/kill-sandbox.sh
. ./kill-marked-processes.sh
lock=$1 marker=$2 seconds=$3
shift 3

# Restrict the file to its owner, since anyone who can read it can lock it.
umask 077
# `command` keeps a failed redirection from exiting the shell at once.
{ command exec 9>> "$lock" && chmod 600 "$lock" && flock -w "$seconds" 9; } 2>&1 || exit
echo held
read -r _

kill_marked_processes "$marker"
for worker in "$@"; do
  kill_sandbox "$worker/"
  # If lab was killed, one of its commands may be about to start the sandbox. Every running command holds a lock on
  # this file (hosts/work-lock.ts), so wait for it and kill the sandbox again.
  if [ -e "$worker.lock.work" ]; then flock -w 60 "$worker.lock.work" true; fi
  kill_sandbox "$worker/"
done

#!/bin/sh
# Usage: start-sandbox.sh DIRECTORY/ COMMAND…
# Starts a sandbox host. Kills any leftovers from a previous start, runs COMMAND in the background, and waits until
# systemd is running or COMMAND has failed. Exits with 0 either way; see console.log for the cause of a failure.
. ./kill-sandbox.sh
directory=$1
shift
kill_sandbox "$directory"
# The sandbox must outlive the test that started it (kill-marked-processes.sh).
unset LAB_TEST_MARKER
setsid --fork "$@"
# Errors are suppressed because the PID file and processes may come and go while being read.
for _ in $(seq 100); do
  sleep 0.05
  read -r pid < "$directory/pid" || continue
  # Some machines take a second to reap a process. Until then, it is a zombie (state Z).
  read -r status < "/proc/$pid/stat" || exit 0
  case $status in *') Z '*) exit 0 ;; esac
  read -r children < "/proc/$pid/task/$pid/children"
  for child in $children; do
    read -r name < "/proc/$child/comm"
    [ "$name" != systemd ] || exit 0
  done
done 2> /dev/null

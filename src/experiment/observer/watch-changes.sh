#!/bin/sh
# Prints a line for each change to a guest's journal, addresses, routes or mounts, until stdin is closed.
# The first journal line is an old entry, which signals that journalctl(1) is ready.
# Prints `ended: PROGRAM` if a watcher exits.
run_watcher() {
  "$@" 2>&1
  echo "ended: $1"
}
trap 'kill -TERM 0' EXIT
run_watcher ip -o monitor address route &
run_watcher findmnt --poll --noheadings &
run_watcher journalctl --follow --lines=1 --quiet --output=short-unix &
while read -r _; do :; done

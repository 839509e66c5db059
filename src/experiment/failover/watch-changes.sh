#!/bin/sh
# Prints a line for each change to a guest's journal, addresses, routes or mounts.
# The first journal line is an old entry, which signals that journalctl(1) is ready.
# Prints `ended: PROGRAM` if a watcher exits. Runs until stdin is closed.
listen() {
  "$@" 2>&1
  echo "ended: $1"
}
trap 'kill -TERM 0' EXIT
listen ip -o monitor address route &
listen findmnt --poll --noheadings &
listen journalctl --follow --lines=1 --quiet --output=short-unix &
while read -r _; do :; done

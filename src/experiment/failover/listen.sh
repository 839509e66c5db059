#!/bin/sh
# Prints a line for each change in a guest: of its journal, its addresses and routes, and its mounts.
# The first line of the journal is an old one. It tells lab that journalctl(1) listens.
# If one of the programs ends, the script prints `ended: PROGRAM`. The script ends with its stdin.
listen() {
  "$@" 2>&1
  echo "ended: $1"
}
trap 'kill -TERM 0' EXIT
listen ip -o monitor address route &
listen findmnt --poll --noheadings &
listen journalctl --follow --lines=1 --quiet --output=short-unix &
while read -r _; do :; done

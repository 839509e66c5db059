#!/bin/sh
# The common prelude for the snapshot scripts.

# Ignore signals, or Ctrl-C would leave the guests paused.
trap '' HUP INT TERM

# Usage: each ARGUMENT…
# Runs a virsh command in parallel for each name on stdin. {} is replaced with the name.
each() { xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q "$@"; }

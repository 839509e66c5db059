#!/bin/sh
# The beginning of save.sh and restore.sh.

# Ignore signals, because the guests would stay paused after Ctrl-C.
trap '' HUP INT TERM

# Usage: each ARGUMENT…
# Runs a virsh command for all names from stdin at the same time. {} stands for the name.
each() { xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q "$@"; }

# Usage: memory_files DIRECTORY
# shellcheck disable=SC2010 # The names are those of guests, so they have no special characters.
memory_files() { ls "$1" | grep '[.]save$'; }

# Usage: resume DIRECTORY GUESTS
# Gives the guests their saved memory back, and lets them run.
# shellcheck disable=SC2086 # Spaces separate the guests.
resume() { memory_files "$1" | each restore "$1/{}" && printf '%s\n' $2 | each resume {}; }

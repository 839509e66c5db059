#!/bin/sh
# A function for other scripts to source.

# Usage: kill_marked_processes MARKER
# Kills every process whose variable LAB_TEST_MARKER is MARKER or starts with "MARKER/". All of a test's descendants
# inherit the variable, even those that leave its process group.
kill_marked_processes() {
  while pids=$(grep -lszxE "LAB_TEST_MARKER=$1(/.*)?" /proc/[0-9]*/environ | cut -d / -f 3) && [ -n "$pids" ]; do
    for pid in $pids; do kill -KILL "$pid"; done
    sleep 0.1
  done
}

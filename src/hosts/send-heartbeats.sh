#!/bin/sh
# Usage: send-heartbeats.sh
# Prints a heartbeat line for lock.sh every second until stdin closes, which happens whenever lab exits, even on
# SIGKILL. timeout(1) exits with 124 when the second has elapsed.
while timeout 1 cat; [ $? = 124 ]; do
  echo alive
done

#!/bin/sh
# Usage: send-heartbeats.sh
# Prints a heartbeat line for lock.sh every second until stdin closes, which happens whenever lab exits, even on
# SIGKILL. cat(1) waits for stdin to close, and timeout(1) exits with 124 if it is still open after a second.
while timeout 1 cat; [ $? = 124 ]; do
  echo alive
done

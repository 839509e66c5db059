#!/bin/sh
# Usage: clean-up-on-exit.sh MARKER [COMMAND…]
# Waits until stdin closes, which happens whenever lab exits, even on SIGKILL. Then it kills the test processes, which
# have MARKER in their environment variable LAB_TEST_MARKER, and runs each COMMAND with sh.
. ./kill-marked-processes.sh
marker=$1
shift

read -r _

kill_marked_processes "$marker"
for command; do sh -c "$command"; done

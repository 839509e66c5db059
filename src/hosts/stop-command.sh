#!/bin/sh
# Usage: stop-command.sh SESSION BOOT_ID START_TIME GRACE_SECONDS
# Stops a command that lab has lost its connection to. supervisor.sh reported the first three arguments when it started
# the command in its own session. Exits with 0 only if the command is no longer running.
. ./sessions.sh
session=$1 original_boot_id=$2 original_start_time=$3 grace_seconds=$4

# This sets boot_id, and start_time unless the session's leader has exited.
identify_session "$session"
# After a reboot, or if another process now has the leader's PID, the command is gone and the ID is someone else's.
if [ "$boot_id" != "$original_boot_id" ]; then exit 0; fi
if [ -n "$start_time" ] && [ "$start_time" != "$original_start_time" ]; then exit 0; fi
# Even without its leader, the session may still have processes.
stop_session "$session" "$grace_seconds"

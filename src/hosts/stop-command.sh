#!/bin/sh
# Usage: stop-command.sh SESSION BOOT_ID START_TIME GRACE_SECONDS
# Stops the command that supervisor.sh reported with the first three arguments.
# Exits with 0 only if it is no longer running.
. ./sessions.sh
identify_session "$1"
# After a reboot, or once the session has ended, its ID may belong to someone else.
[ "$boot" = "$2" ] && [ "${started:-$3}" = "$3" ] || exit 0
stop_session "$1" "$4"

#!/bin/sh
# Usage: run-detached.sh LOG UNIT DESCRIPTION COMMAND…
# Runs a sandbox helper outside the login session so that it survives logout. Its output goes to LOG.
# UNIT and DESCRIPTION name its systemd scope.
. ./exec-in-scope.sh
log=$1 unit=$2 description=$3
shift 3
exec < /dev/null > "$log" 2>&1
exec_in_scope "$unit" "$description" "$@"
# exec_in_scope returns only if the machine has no systemd. In that case, run COMMAND directly.
exec "$@"

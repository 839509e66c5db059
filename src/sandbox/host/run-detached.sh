#!/bin/sh
# Usage: run-detached.sh LOG NAME DESCRIPTION COMMAND…
# Runs a sandbox helper outside the login session so that it survives logout. Its output goes to LOG.
. ./exec-in-scope.sh
exec < /dev/null > "$1" 2>&1
shift
in_unit "$@"
shift 2
exec "$@"

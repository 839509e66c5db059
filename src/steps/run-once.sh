#!/bin/sh
# Usage: run-once.sh RECORD ID DONE_LINE IF_CANCELLED COMMAND…
# Runs a command and appends its start and its result to the file RECORD, so that both are known even if lab is killed
# in between. See run-once.ts for the lines. IF_CANCELLED is the outcome if a signal ends it: `failed` or `unknown`.
record=$1 id=$2 done_line=$3 if_cancelled=$4
shift 4

append() {
  (umask 077 && printf '%s\n' "$1" >> "$record") && sync "$record"
}

# The command gets the same signal. This shell runs the handler once the command has ended.
is_cancelled=false
trap 'is_cancelled=true' TERM HUP

mkdir -p "${record%/*}" && append "started $id" || exit
"$@"
code=$?
# A script that survives the signal can exit with 0 although one of its commands was killed, so its outcome is unknown.
if $is_cancelled && { [ $code = 0 ] || [ "$if_cancelled" = unknown ]; }; then exit $code; fi
if [ $code = 0 ]; then
  append "$done_line" || exit
else
  append "failed $id"
fi
exit $code

#!/bin/sh
# Usage: run-once.sh RECORD ID DONE_LINE IF_CANCELLED COMMAND…
# Runs a command and appends its start and its result to the file RECORD, so that both are known even if lab is killed
# in between. See run-once.ts for the lines. IF_CANCELLED is `failed`, or `unknown` if the command may go on elsewhere.
record=$1 id=$2 done_line=$3 if_cancelled=$4
shift 4

append() {
  (umask 077 && printf '%s\n' "$1" >> "$record") && sync "$record"
}

# The command gets the same signal. This shell runs the handler once the command has ended.
outcome=failed
trap 'outcome=$if_cancelled' TERM HUP

mkdir -p "${record%/*}" && append "started $id" || exit
"$@"
code=$?
if [ $code = 0 ]; then
  append "$done_line" || exit
elif [ "$outcome" = failed ]; then
  append "failed $id"
fi
exit $code

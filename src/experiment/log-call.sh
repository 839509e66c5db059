#!/bin/sh
# Stands in for lab, ssh and scp on a test's PATH. Logs the call to the file $LAB_CALLS and runs the real program.
# The companion file "$0.values" sets two variables:
#   path: the user's PATH (with the test's PATH, `ssh` would call this wrapper recursively)
#   program: the program and its leading arguments, quoted for sh
name=${0##*/} path='' program=''
# shellcheck source=/dev/null
. "$0.values"
[ -z "$LAB_CALLS" ] || printf '%s %s %s\n' "$(date +%s.%N)" "$name" "$*" >> "$LAB_CALLS"
eval "set -- $program \"\$@\""
# Clients do not share SSH connections: lab kills every process that a request starts, including a control master.
if [ -n "$LAB_CLIENT" ] && [ "$name" != lab ]; then
  shift
  set -- "$name" -o ControlPath=none "$@"
fi
PATH=$path exec "$@"

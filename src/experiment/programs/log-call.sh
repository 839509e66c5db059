#!/bin/sh
# A wrapper that lab installs as `lab`, `ssh` and `scp` on the PATH of the user's tests. It logs each call to the file
# $LAB_CALLS, for the test report, and runs the real program. The companion file "$0.values" sets two variables:
#   path      the user's original PATH (with the test's PATH, `ssh` would call this wrapper recursively)
#   program   the real program and its leading arguments, such as ssh's -F option, quoted for sh
name=${0##*/} path='' program=''
# shellcheck source=/dev/null
. "$0.values"
[ -z "$LAB_CALLS" ] || printf '%s %s %s\n' "$(date +%s.%N)" "$name" "$*" >> "$LAB_CALLS"
eval "set -- $program \"\$@\""
# lab sets LAB_CLIENT for the user's load-generating programs (`clients` in lab.yaml). After each run, it kills
# all the processes that the run has started. That would include a shared SSH connection, so disable sharing.
if [ -n "$LAB_CLIENT" ] && [ "$name" != lab ]; then
  # Insert the option between the program's name and its arguments.
  shift
  set -- "$name" -o ControlPath=none "$@"
fi
PATH=$path exec "$@"

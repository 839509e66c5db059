#!/bin/sh
# A wrapper that lab installs as `lab`, `ssh` and `scp` on the PATH of the user's tests. It logs each call to the file
# $LAB_CALLS, for the test report, and runs the real program. The companion file "$0.values" sets these variables:
#   path             the user's original PATH (with the test's PATH, `ssh` would call this wrapper recursively)
#   program          the real program and its leading arguments, such as ssh's -F option, quoted for sh
#   client_program   for ssh and scp: the same for a client, which is a program under `clients` in lab.yaml
# lab sets LAB_CLIENT for a client. It is `unshared` if the clients' shared SSH connections may have no session left.
name=${0##*/} path='' program='' client_program=''
# shellcheck source=/dev/null
. "$0.values"
[ -z "$LAB_CALLS" ] || printf '%s %s %s\n' "$(date +%s.%N)" "$name" "$*" >> "$LAB_CALLS"
if [ -n "$LAB_CLIENT" ] && [ -n "$client_program" ]; then
  program=$client_program
  [ "$LAB_CLIENT" != unshared ] || set -- -o ControlPath=none "$@"
fi
eval "set -- $program \"\$@\""
PATH=$path exec "$@"

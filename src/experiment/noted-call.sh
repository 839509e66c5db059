#!/bin/sh
# Is lab, ssh or scp in the PATH of a test. It notes the call in the file $LAB_CALLS, and runs the real program.
# The file with its own name and the ending .values sets two variables:
#   path: the PATH of the user. With that of the test, `ssh` would find and call itself
#   program: the program with its first arguments, quoted for sh
name=${0##*/} path='' program=''
# shellcheck source=/dev/null
. "$0.values"
[ -z "$LAB_CALLS" ] || printf '%s %s %s\n' "$(date +%s.%N)" "$name" "$*" >> "$LAB_CALLS"
eval "set -- $program \"\$@\""
# The clients share no connection, because lab ends all processes of a request. The shared connection would be one.
if [ -n "$LAB_CLIENT" ] && [ "$name" != lab ]; then
  shift
  set -- "$name" -o ControlPath=none "$@"
fi
PATH=$path exec "$@"

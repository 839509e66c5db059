#!/bin/sh
# Runs lab, ssh or scp for a test, and notes the call in the file $LAB_CALLS.
#   $1: the name of the program
#   $2: the PATH of the user. With that of the test, `ssh` would find and call itself
#   $3: the program with its first arguments, quoted for sh
#   further arguments: those of the test
name=$1 path=$2 program=$3
shift 3
[ -z "$LAB_CALLS" ] || printf '%s %s %s\n' "$(date +%s.%N)" "$name" "$*" >> "$LAB_CALLS"
eval "set -- $program \"\$@\""
# The clients share no connection, because lab ends all processes of a request. The shared connection would be one.
if [ -n "$LAB_CLIENT" ] && [ "$name" != lab ]; then
  shift
  set -- "$name" -o ControlPath=none "$@"
fi
PATH=$path exec "$@"

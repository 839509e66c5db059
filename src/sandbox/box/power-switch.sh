#!/bin/sh
# Usage: power-switch.sh PIPES PID_FILE SEND_CODE NAME=DIRECTORY…
# Answers the requests of fence-box.sh. PIPES is the directory with the pipes, and SEND_CODE the text of send-code.pl.
# Each further argument names a box of the lab.
. ./end-box.sh
pipes=$1 pid_file=$2 send_code=$3
shift 3
mkdir -p "$pipes" || exit
# Other users may not read the pipe, because they would take the requests away.
[ -p "$pipes/ask" ] || mkfifo -m 600 "$pipes/ask" || exit
echo $$ > "$pid_file" || exit
# This script outlives lab, so its output goes nowhere. fence_box gets the exit code of each request.
exec < /dev/null > /dev/null 2>&1

# `<>` also opens the pipe for writing. So `read` waits for the next request, and never finds the end of the pipe.
while read -r action port answer; do
  box=
  for pair; do
    [ "${pair%%=*}" != "$port" ] || box=${pair#*=}/
  done
  code=0
  if [ -z "$box" ]; then
    # Pacemaker names no host for `monitor`.
    [ "$action" = monitor ] || code=1
  elif [ "$action" = off ]; then
    end_box "$box"
  elif [ "$action" = status ]; then
    # A box without a pid file is off.
    [ -e "$box/pid" ] || code=2
  fi
  perl -e "$send_code" "$pipes/${answer##*/}" $code
done <> "$pipes/ask"

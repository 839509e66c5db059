#!/bin/sh
# Usage: run-user-program.sh LIMIT TOO_MUCH COMMAND…
# Runs a user-supplied program on a guest and exits when it does. Its background processes may keep running and
# printing. If stdout or stderr exceeds LIMIT bytes, the script closes it and prints TOO_MUCH.
limit=$1 too_much=$2 end=end-of-the-program-$$
shift 2

# Runs a filter line-buffered so that a hung program's last lines are not lost. Red Hat 5 has no stdbuf(1).
unbuffered() { if command -v stdbuf > /dev/null; then exec stdbuf -oL "$@"; else exec "$@"; fi; }

# Copies stdin up to the line $end, then drains the rest in the background, since a closed pipe would kill a server.
# The memory limit guards against an endless line.
pass() {
  # shellcheck disable=SC3045 # dash and bash have -v.
  if (ulimit -v 262144; unbuffered sed -n -e "/$end\$/{" -e "s///" -e '/./p' -e q7 -e '}' -e p); [ $? = 7 ]; then
    exec 6<&0
    cat <&6 > /dev/null 2>&1 3>&- 4>&- 5>&- &
  else
    echo 'too much' >&4
  fi | unbuffered head -c "$limit"
}

run() {
  "$@" < /dev/null 3>&- 4>&- 5>&-
  echo $? >&4
  echo "$end" >&2
  echo "$end"
}

# File descriptors: 3 is the stdout pipe, 4 reports how the program exited, and 5 is this script's stdout.
exec 5>&1
ended=$({ { run "$@" 2>&1 >&3 | pass >&2; } 3>&1 | pass >&5; } 4>&1)
case $ended in
  *much*) printf '\n%s\n' "$too_much" >&2 && exit 1 ;;
  *) exit "${ended:-1}" ;;
esac

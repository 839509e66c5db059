#!/bin/sh
# Usage: run-user-program.sh LIMIT OVERFLOW_MESSAGE COMMAND…
# Runs a user-supplied program on a guest and exits when it does. Its background processes may keep running and
# printing. If stdout or stderr exceeds LIMIT bytes, the script closes it and prints OVERFLOW_MESSAGE.
limit=$1 overflow_message=$2 end_marker=end-of-the-program-$$
shift 2

# Runs a filter line-buffered so that a hung program's last lines are not lost. Red Hat 5 has no stdbuf(1).
unbuffered() { if command -v stdbuf > /dev/null; then exec stdbuf -oL "$@"; else exec "$@"; fi; }

# Copies stdin up to the end marker, then drains the rest in the background, since a closed pipe would kill a server.
# sed(1) exits with 7 at the marker. The memory limit guards against an endless line.
forward_output() {
  # shellcheck disable=SC3045 # dash and bash have -v.
  if (ulimit -v 262144; unbuffered sed -n -e "/$end_marker\$/{" -e "s///" -e '/./p' -e q7 -e '}' -e p)
    [ $? = 7 ]; then
    exec 6<&0
    cat <&6 > /dev/null 2>&1 3>&- 4>&- 5>&- &
  else
    echo overflow >&4
  fi | unbuffered head -c "$limit"
}

run_program() {
  "$@" < /dev/null 3>&- 4>&- 5>&-
  echo $? >&4
  echo "$end_marker" >&2
  echo "$end_marker"
}

# File descriptors: 3 is the stdout pipe, 4 reports how the program exited, and 5 is this script's stdout.
exec 5>&1
outcome=$({ { run_program "$@" 2>&1 >&3 | forward_output >&2; } 3>&1 | forward_output >&5; } 4>&1)
case $outcome in
  *overflow*) printf '\n%s\n' "$overflow_message" >&2 && exit 1 ;;
  *) exit "${outcome:-1}" ;;
esac

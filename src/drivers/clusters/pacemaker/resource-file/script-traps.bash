#!/bin/bash
# Usage: BASH_ENV=script-traps.bash LAB_QUERY_LINES='3 7' bash /run/lab-resources/commands
# Exports the script's current line as LAB_LINE, and logs the failures that the script does not handle.
# LAB_QUERY_LINES lists the lines with read-only commands, such as `pcs status`. These may fail merely because no
# cluster is running behind the copy of the CIB, so their failure does not end the script, even with `set -e`.
unset BASH_ENV
. ./script-log.sh

lab_before_command() {
  # The DEBUG trap also fires for the ERR trap's command, and in files that the script sources.
  [[ ${BASH_SOURCE[1]-} == /run/lab-resources/commands ]] || return 0
  export LAB_LINE=$1
  if [[ ${lab_must_restore_errexit-} ]]; then set -e; lab_must_restore_errexit=; fi
}

lab_after_failure() {
  if [[ " $LAB_QUERY_LINES " != *" $LAB_LINE "* ]]; then
    lab_log unhandled "$1" "$2" < /dev/null
  elif [[ $- == *e* ]]; then
    # Suspend `set -e` for this failure. lab_before_command restores it before the next command.
    lab_must_restore_errexit=1
    set +e
  fi
}

command_not_found_handle() {
  echo "$1: command not found" | lab_log missing 127 "$1"
  return 127
}

set -o errtrace -o functrace
trap 'lab_after_failure "$?" "$BASH_COMMAND"' ERR
# Passing $_ last preserves its value.
trap 'lab_before_command "$LINENO" "$_"' DEBUG

#!/bin/sh
# Usage: lab_token=TOKEN; INPUT | launch COMMAND… 2>&1 | supervise SECONDS
# Functions that run a command on the target and report how it ended. command-shell.ts sends them to a shell.
# A report is a line that starts with TOKEN, written to both stdout and stderr:
#
#   begin SESSION BOOT_ID START_TIME   The command starts once INPUT has sent an empty line.
#   exited CODE | signalled NUMBER     The command's main process has ended.
#   timed-out | survived               SECONDS have passed, and its processes have or have not been stopped.
#   end                                The last report.
#
# If lab disappears, the command runs on until it ends or times out. RHEL 5 has bash 3.2 and no timeout(1).
. ./sessions.sh

# lab matches on program output.
export LC_ALL=C
# lab signals the process group to close a connection, but the shell must keep the work lock until the command ends.
trap : TERM HUP
exec 3>&1 4>&2

report() {
  # shellcheck disable=SC2154 # See the usage.
  echo "$lab_token $*" >&3
  echo "$lab_token $*" >&4
}

# Runs a command in a new session. Prints the session ID and, later, the exit status.
launch() {
  trap : TERM HUP
  # The redirections need their own `exec`. With `exec COMMAND 3>&-`, bash 3.2 leaves COMMAND a copy of the descriptor.
  (
    exec 5>&1 >&3 2>&4 3>&- 4>&-
    # shellcheck disable=SC2016 # The inner shell expands this.
    exec setsid sh -c 'echo $$ >&5; exec 5>&-; read -r _ && exec "$@"' sh "$@"
  )
  echo "status $?"
}

# Waits for the exit status from `launch`, then reports it. `exit 137` and SIGKILL give the same status, but the shell
# announces a signal with a line such as "Killed". It never announces SIGINT and SIGPIPE, which count as 130 and 141.
report_status() {
  announcement=
  while read -r word status && [ "$word" != status ]; do announcement=$word; done
  kill -s KILL "$timer"
  [ "$word" = status ] || return
  if [ -n "$announcement" ] && [ "$status" -gt 128 ]; then
    report signalled $((status - 128))
  else
    report exited "$status"
  fi
}

# Errors are discarded because they would mix with the command's. Any that matter leave a report missing.
supervise() {
  trap '' TERM HUP PIPE
  exec 5<&0 > /dev/null 2>&1
  read -r session
  case $session in '' | *[!0-9]*) report end; return ;; esac
  sleep "$1" 3>&- 4>&- 5>&- &
  timer=$!
  identify_session "$session"
  report begin "$session" "$boot" "$started"
  report_status <&5 &
  reporter=$!
  if ! wait $timer; then
    wait $reporter
  elif stop_session "$session" 5; then
    wait $reporter
    report timed-out
  else
    kill -s KILL $reporter
    report survived
  fi
  report end
}

#!/bin/sh
# Usage: lab_token=TOKEN; INPUT | launch COMMAND… 2>&1 | supervise SECONDS
# Functions that run a command and report how it ended. command-shell.ts sends them to a shell on a host or guest.
# `launch` starts the command, `supervise` enforces the timeout, and `report_status` waits for the command to end.
# A report is a line that starts with TOKEN, written to both stdout and stderr:
#
#   begin SESSION BOOT_ID START_TIME   The command starts once INPUT has sent an empty line.
#   exited CODE | signalled NUMBER     The command's main process has ended.
#   timed-out | survived               SECONDS have passed, and its processes have or have not been stopped.
#   end                                The last report.
#
# If lab disappears, the command runs on until it ends or times out. RHEL 5 has bash 3.2 and no timeout(1).
#
# File descriptors 3 and 4 are the connection's stdout and stderr, which the command and the reports write to.
# Descriptor 5 is the pipe from `launch` to `supervise`: its write end in the first, and its read end in the second.
# sessions.sh defines identify_session and stop_session, which succeeds if it has ended all of a session's processes.
. ./sessions.sh

# lab parses the output of programs, so it must not be translated.
export LC_ALL=C
# lab signals the process group to close a connection, but this shell must last until the command ends: it holds the
# lock that makes the next run wait for leftover commands (work-lock.ts). An empty handler is used because the
# command would inherit an ignored signal.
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
  # This wakes up `supervise`.
  kill -s KILL "$timer_pid"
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
  timer_pid=$!
  # This sets boot_id and start_time, with which a later run can recognise the command.
  identify_session "$session"
  report begin "$session" "$boot_id" "$start_time"
  report_status <&5 &
  reporter_pid=$!
  grace_seconds=5
  if ! wait $timer_pid; then
    # The reporter has killed the timer, so the command has ended in time.
    wait $reporter_pid
  elif stop_session "$session" $grace_seconds; then
    wait $reporter_pid
    report timed-out
  else
    # The command has timed out and cannot be killed, so no exit status will arrive.
    kill -s KILL $reporter_pid
    report survived
  fi
  report end
}

#!/bin/sh
# Usage: follow-logs.sh HISTORY_SECONDS JOURNAL_COMMAND…
# Runs in a guest during a test, and streams its logs to lab until stdin closes, which also happens if lab is killed.
# The journal, starting HISTORY_SECONDS ago, goes to stdout. The cluster stack's log files go to stderr, unless
# JOURNAL_COMMAND (journal-command.ts) selects particular units.
# For each line on stdin, the script prints the guest's current time. lab uses that to align the guests' clocks.
#
# Errors from journalctl and tail are discarded because stderr carries the log files, and no guest has all of them.
# The margin covers the time that it took to connect.
margin_seconds=10
since="-$(($1 + margin_seconds))s"
shift

# Replaces the current shell, so call it in the background or in a subshell.
exec_journal() {
  exec 2> /dev/null
  exec "$@" --since="$since"
}

# Answer the first time query before any log output can delay it.
read -r _
date +%s.%N
exec_journal "$@" --follow --no-tail &
journal_pid=$!
tail_pid=
case " $*" in
  *' --unit='*) ;;
  *)
    tail -q -n +1 -F /var/log/corosync/*.log /var/log/cluster/*.log /var/log/pacemaker/*.log >&2 2>/dev/null &
    tail_pid=$!
    ;;
esac

while read -r _; do date +%s.%N; done

kill "$journal_pid" ${tail_pid:+"$tail_pid"}
# --follow may have lagged behind, so print the recent entries again.
(exec_journal "$@")
exit 0

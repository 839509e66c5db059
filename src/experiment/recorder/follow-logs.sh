#!/bin/sh
# Streams the journal to stdout and the cluster stack's log files to stderr.
#   $1: how many seconds of past journal entries to include
#   remaining arguments: the journal command (journal-command.ts). If it selects units, the log files are skipped.
#
# Prints the host's time for each line on stdin. At EOF, prints the recent entries again because --follow may lag.
# stdin also closes if lab is killed, so no process is left behind in the guest.
#
# Errors from journalctl and tail are discarded because stderr carries the log files, and no guest has all of them.
since="-$(($1 + 10))s"
shift
journal() { exec 2>/dev/null; exec "$@" --since="$since"; }
read -r _
date +%s.%N
journal "$@" --follow --no-tail &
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
(journal "$@")
exit 0

#!/bin/sh
# Follows the journal on stdout, and the log files of the cluster software on stderr.
#   $1: how many seconds ago the journal begins
#   further arguments: options of journalctl(1). If there are any, the script leaves out the log files.
#
# For each line of stdin, the script prints the time of the host. When stdin ends, it prints the last seconds again,
# because --follow may be late. stdin also ends if lab is killed, so that nothing is left in the guest.
#
# The script drops the errors of journalctl and tail, because stderr carries the log files. No guest has all of them.
since="-$(($1 + 10))s"
shift
journal() { exec journalctl --all --quiet --output=short-unix --since="$since" "$@" 2>/dev/null; }
read -r _
date +%s.%N
journal --follow --no-tail "$@" &
of_journal=$!
of_files=
if [ $# -eq 0 ]; then
  tail -q -n +1 -F /var/log/corosync/*.log /var/log/cluster/*.log /var/log/pacemaker/*.log >&2 2>/dev/null &
  of_files=$!
fi
while read -r _; do date +%s.%N; done
kill "$of_journal" ${of_files:+"$of_files"}
(journal "$@")
exit 0

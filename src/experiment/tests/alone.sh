#!/bin/sh
# Holds flock(1) on a file until stdin ends. The kernel closes this pipe when lab ends, also after SIGKILL.
# Then the script ends what this run has started on further clusters.
#   $1: the lock file
#   $2: the value of LAB_JOB in the tests on further clusters (further.ts)
#   $3: how many seconds to wait for the lock
#   further arguments: the directories of their boxes
# It prints `held`, or why it cannot use the file. Nobody reads its stderr, because the rest runs after lab has ended.
. ../../sandbox/box/end-box.sh
# Only the owner may open the file, because everybody who can read it can lock it.
umask 077
{ command exec 9>> "$1" && chmod 600 "$1" && flock -w "$3" 9; } 2>&1 || exit
echo held
read -r _
job=LAB_JOB=$2
shift 3
while pids=$(grep -lszxF -e "$job" /proc/[0-9]*/environ | cut -d / -f 3) && [ -n "$pids" ]; do
  for pid in $pids; do kill -KILL "$pid"; done
  sleep 0.1
done
for box in "$@"; do
  end_box "$box/"
  # A command of a killed lab may be about to start the box. It holds the work lock until it has ended (hosts/lock.ts).
  [ ! -e "$box.lock.work" ] || flock -w 60 "$box.lock.work" true
  end_box "$box/"
done

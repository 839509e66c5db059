#!/bin/sh
# Holds a flock(1) lock until stdin closes, which happens whenever lab exits, even on SIGKILL.
# Then kills this run's tests and stops its worker clusters.
#   $1: the lock file
#   $2: the tests' process marker (kill-marked-processes.sh)
#   $3: how many seconds to wait for the lock
#   remaining arguments: the workers' sandbox directories
# Prints `held`, or the reason the file is unusable. stderr is not read because the cleanup runs after lab has
# exited.
. ../../sandbox/host/kill-sandbox.sh
. ./kill-marked-processes.sh
# Restrict the file to its owner, since anyone who can read it can lock it.
umask 077
{ command exec 9>> "$1" && chmod 600 "$1" && flock -w "$3" 9; } 2>&1 || exit
echo held
read -r _
end_marked "$2"
shift 3
for box in "$@"; do
  end_box "$box/"
  # If lab was killed, one of its commands may be about to start the sandbox. That command holds the work lock until
  # it exits (hosts/work-lock.ts).
  [ ! -e "$box.lock.work" ] || flock -w 60 "$box.lock.work" true
  end_box "$box/"
done

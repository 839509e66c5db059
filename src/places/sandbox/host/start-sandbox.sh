#!/bin/sh
# Usage: start-sandbox.sh DIRECTORY/ LAUNCHER…
# Starts a sandbox host: the container, with its own systemd, in which a lab's guests run. Kills any leftovers from a
# previous start, then runs the LAUNCHER command in the background. The launcher (run-in-cgroup.sh) writes its PID to
# DIRECTORY/pid and its output to DIRECTORY/console.log, and eventually starts systemd as its child.
# Returns once systemd has started, the launcher has exited, or about 5 s have passed. The exit code is always 0,
# because the caller goes on to check the host's state. kill-sandbox.sh explains the trailing slash.
. ./kill-sandbox.sh
directory=$1
shift

# Usage: has_exited PID
has_exited() {
  read -r stat < "/proc/$1/stat" || return 0
  # Some machines take a second to reap a process. Until then, it is a zombie (state Z).
  case $stat in
    *') Z '*) return 0 ;;
    *) return 1 ;;
  esac
}

# Usage: has_systemd_child PID
has_systemd_child() {
  read -r children < "/proc/$1/task/$1/children"
  for child in $children; do
    if read -r name < "/proc/$child/comm" && [ "$name" = systemd ]; then return 0; fi
  done
  return 1
}

kill_sandbox "$directory"
# If a test starts the sandbox, the sandbox must not be killed along with that test (kill-marked-processes.sh).
unset LAB_TEST_MARKER
setsid --fork "$@"

# Errors are suppressed because the PID file and processes may come and go while being read.
for _ in $(seq 100); do
  sleep 0.05
  read -r launcher_pid < "$directory/pid" || continue
  if has_exited "$launcher_pid" || has_systemd_child "$launcher_pid"; then break; fi
done 2> /dev/null
exit 0

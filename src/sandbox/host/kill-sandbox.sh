#!/bin/sh
# Usage: kill_sandbox DIRECTORY/
# Kills a sandbox host's systemd. Since that is PID 1 in its namespace, the kernel kills all the other processes too
# (pid_namespaces(7)). Killing unshare(1) also kills systemd (--kill-child).
#
# A graceful shutdown is not possible: systemd would first send SIGSTOP to every process, which makes nsenter(1)
# stop as well and never resume.
#
# Errors are suppressed because the PID file may be missing and processes may exit while being inspected.
kill_sandbox() {
  pids=$(cat "$1/pid" 2> /dev/null)
  # If the directory has been deleted, the process can be found only by its command line.
  # shellcheck disable=SC2013 # These paths have no spaces.
  for cmdline in $(grep -lszxF -e "$1" /proc/[0-9]*/cmdline); do
    pid=${cmdline#/proc/}
    pid=${pid%/cmdline}
    ! pgrep -x -P "$pid" systemd > /dev/null || pids="$pids $pid"
  done
  for pid in $pids; do
    # The PID may have been reused, so kill the process only if it has the directory as an argument.
    while grep -qszxF -e "$1" "/proc/$pid/cmdline"; do
      # shellcheck disable=SC2046 # Each child is an argument.
      kill -KILL $(cat "/proc/$pid/task/$pid/children") "$pid" 2> /dev/null
      sleep 0.1
    done
    # A cgroup stays busy briefly after its last process exits. Leaving an empty one behind is harmless.
    for _ in $(seq 100); do
      find /sys/fs/cgroup -depth -type d "(" -path "*/lab-$pid" -o -path "*/lab-$pid/*" ")" \
        -exec rmdir {} + 2> /dev/null && break
      sleep 0.1
    done
  done
  rm -f "$1/pid"
}

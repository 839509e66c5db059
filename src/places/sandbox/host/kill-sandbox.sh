#!/bin/sh
# Functions that kill a sandbox host: the container, with its own systemd, in which a lab's guests run. Other scripts
# source this file.
#
# A sandbox host is identified by its directory. Its launcher, the parent of its systemd, has that path with a trailing
# slash as one of its arguments, and has written its PID to the file `pid` in it.
# Errors are suppressed because that file may be missing and processes may exit while being inspected.

# Usage: list_launcher_pids DIRECTORY/
list_launcher_pids() {
  cat "$1/pid" 2> /dev/null
  # If the directory has been deleted, the launcher can be found only by its command line.
  grep -lszxF -e "$1" /proc/[0-9]*/cmdline | cut -d / -f 3 | while read -r pid; do
    if pgrep -x -P "$pid" systemd > /dev/null; then echo "$pid"; fi
  done
}

# Usage: remove_cgroups LAUNCHER_PID
# A cgroup stays busy briefly after its last process exits, so retry for 10 s. Leaving an empty one is harmless.
remove_cgroups() {
  for _ in $(seq 100); do
    find /sys/fs/cgroup -depth -type d "(" -path "*/lab-$1" -o -path "*/lab-$1/*" ")" \
      -exec rmdir {} + 2> /dev/null && return
    sleep 0.1
  done
}

# Usage: kill_sandbox DIRECTORY/
# Kills the launcher and its children. systemd is PID 1 in its namespace, so the kernel then kills all the other
# processes too (pid_namespaces(7)). A graceful shutdown is not possible: systemd would first send SIGSTOP to every
# process, which makes nsenter(1) stop as well and never resume.
kill_sandbox() {
  for pid in $(list_launcher_pids "$1"); do
    # The PID may have been reused, so kill the process only while it has the directory as an argument.
    while grep -qszxF -e "$1" "/proc/$pid/cmdline"; do
      # shellcheck disable=SC2046 # Each child is an argument.
      kill -KILL $(cat "/proc/$pid/task/$pid/children") "$pid" 2> /dev/null
      sleep 0.1
    done
    remove_cgroups "$pid"
  done
  rm -f "$1/pid"
}

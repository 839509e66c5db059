#!/bin/sh
# Usage: monitor-sandbox.sh PID
# Monitors the sandbox host with this PID from within its directory and cgroup. Kills it on SIGTERM, which its
# systemd would ignore. Records the exit reason and the machine's boot ID for `lab status` (exit-reason.ts).
# When lab stops the sandbox, kill_sandbox kills this script too.
sandbox_pid=$1
boot_id=$(cat /proc/sys/kernel/random/boot_id)
cgroup_v2=$(sed -n 's/^0:://p' "/proc/$sandbox_pid/cgroup")
cgroup_v1=$(sed -n "s|^[0-9]*:memory:\(.*/lab-$sandbox_pid\)$|\1|p" "/proc/$sandbox_pid/cgroup")

# Usage: record_status STATUS
record_status() {
  echo "$1 $boot_id" > fate
}

# Succeeds if the OOM killer has killed a process in the sandbox's cgroup. At most one of the two files exists.
has_oom_kill() {
  grep -qs '^oom_kill [1-9]' "/sys/fs/cgroup$cgroup_v2/memory.events" \
    "/sys/fs/cgroup/memory${cgroup_v1:-/none}/memory.oom_control"
}

# Usage: is_systemd_stopping [--user]
# Errors are suppressed because the machine may not have systemd.
is_systemd_stopping() {
  [ "$(timeout 1 systemctl "$@" is-system-running 2> /dev/null)" = stopping ]
}

record_status running
reason=killed
# The monitored process has two children: systemd and this script.
trap 'reason=stopped; kill -KILL "$sandbox_pid" $(pgrep -x -P "$sandbox_pid" systemd)' TERM
# tail(1) exits when the sandbox host does.
setpriv --pdeathsig KILL tail --pid="$sandbox_pid" -f /dev/null &
wait

if is_systemd_stopping; then
  reason=shutdown
elif [ "$(id -u)" != 0 ] && is_systemd_stopping --user; then
  reason=logout
elif [ $reason = killed ] && has_oom_kill; then
  reason=memory
fi
record_status $reason

#!/bin/sh
# Usage: monitor-sandbox.sh PID
# Records why a sandbox has stopped, for `lab status` (exit-reason.ts). Also kills the sandbox on SIGTERM, which the
# sandbox's own systemd would ignore. PID is the sandbox's launcher, the parent of both that systemd and this script.
# Runs in the sandbox's directory, and writes a status and the machine's boot ID to the file `fate` there:
#   running    it is still running, unless the machine has crashed
#   shutdown   the user's machine was shutting down
#   logout     the user's last login session ended
#   stopped    this script received SIGTERM
#   memory     it ran out of memory
#   killed     it exited for any other reason
# When lab itself stops the sandbox, it kills this script too.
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
# Asks the systemd of the user's machine, not the sandbox's. Errors are suppressed because there may be none.
is_systemd_stopping() {
  [ "$(timeout 1 systemctl "$@" is-system-running 2> /dev/null)" = stopping ]
}

record_status running
reason=killed
trap 'reason=stopped; kill -KILL "$sandbox_pid" $(pgrep -x -P "$sandbox_pid" systemd)' TERM
# tail(1) exits when the sandbox does. It runs in the background so that the trap can fire, and dies with this script.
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

#!/bin/sh
# Usage: monitor-sandbox.sh PID
# Monitors the sandbox host with this PID from within its directory and cgroup. Kills it on SIGTERM, which its
# systemd would ignore. Records the exit reason and the machine's boot ID in the file `fate` (exit-reason.ts).
# When lab stops the sandbox, end_box kills this script too.
box=$1
boot=$(cat /proc/sys/kernel/random/boot_id)
echo "running $boot" > fate

# Succeeds if the OOM killer has killed a process in this cgroup. At most one of the two files exists.
lacked_memory() {
  grep -qs '^oom_kill [1-9]' "/sys/fs/cgroup$v2/memory.events" "/sys/fs/cgroup/memory${v1:-/none}/memory.oom_control"
}
v2=$(sed -n 's/^0:://p' "/proc/$box/cgroup")
v1=$(sed -n "s|^[0-9]*:memory:\(.*/lab-$box\)$|\1|p" "/proc/$box/cgroup")

# Usage: is_stopping [--user]
# Errors are suppressed because the machine may not have systemd.
is_stopping() {
  [ "$(timeout 1 systemctl "$@" is-system-running 2> /dev/null)" = stopping ]
}

fate=killed
# The monitored process has two children: systemd and this script.
trap 'fate=stopped; kill -KILL "$box" $(pgrep -x -P "$box" systemd)' TERM
setpriv --pdeathsig KILL tail --pid="$box" -f /dev/null &
wait
if is_stopping; then
  fate=shutdown
elif [ "$(id -u)" != 0 ] && is_stopping --user; then
  fate=logout
elif [ $fate = killed ] && lacked_memory; then
  fate=memory
fi
echo "$fate $boot" > fate

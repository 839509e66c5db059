#!/bin/sh
# Usage: in-own-cgroup.sh DIRECTORY/ COMMAND…
# Runs COMMAND in the directory of a box, and in a cgroup of its own, because two boxes in one cgroup would stop each
# other's services. systemd makes the cgroup. Without systemd, the script makes it.
cd "$1" || exit
shift
exec < /dev/null > console.log 2>&1
echo $$ > pid
if [ -d /run/systemd/system ]; then
  uid=$(id -u)
  if [ "$uid" != 0 ]; then
    # When an ordinary user logs out, systemd ends the user's services, unless a process of the login still runs.
    # tail(1) is that process, for as long as the box runs.
    tail --pid=$$ -f /dev/null &
    set -- --user "$@"
    # After su(1), these variables still lead to the systemd of another user.
    export XDG_RUNTIME_DIR="/run/user/$uid"
    unset DBUS_SESSION_BUS_ADDRESS
  fi
  exec systemd-run --scope --quiet --collect --property=Delegate=yes "$@"
fi
own=$(sed -n 's/^0:://p' /proc/self/cgroup)
# If a machine has cgroups v1 and v2, those of v2 are in `unified`.
for cgroup in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  [ ! -f "$cgroup/cgroup.procs" ] || { mkdir "$cgroup$own/lab-$$" && echo $$ > "$cgroup$own/lab-$$/cgroup.procs"; }
done
# With cgroups v1, the box limits its containers with these controllers. Most users may make no cgroup there.
for controller in memory pids; do
  own=$(sed -n "s/^[0-9]*:$controller://p" /proc/self/cgroup)
  cgroup=/sys/fs/cgroup/$controller$own
  [ -z "$own" ] || [ ! -w "$cgroup" ] || { mkdir "$cgroup/lab-$$" && echo $$ > "$cgroup/lab-$$/cgroup.procs"; }
done
exec "$@"

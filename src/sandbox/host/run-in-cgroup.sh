#!/bin/sh
# Usage: run-in-cgroup.sh DIRECTORY/ UNIT COMMAND…
# Runs COMMAND in a sandbox host's directory and in a dedicated cgroup, because two hosts in one cgroup would stop
# each other's services. The cgroup is created through systemd if available, and directly otherwise.
. ./exec-in-scope.sh
cd "$1" || exit
directory=$1 unit=$2
shift 2
exec < /dev/null > console.log 2>&1
echo $$ > pid
in_unit "$unit" "The box of lab in ${directory%/}" "$@"
own=$(sed -n 's/^0:://p' /proc/self/cgroup)
# In hybrid mode, the cgroup v2 hierarchy is under `unified`.
for cgroup in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  [ ! -f "$cgroup/cgroup.procs" ] || { mkdir "$cgroup$own/lab-$$" && echo $$ > "$cgroup$own/lab-$$/cgroup.procs"; }
done
# With cgroup v1, these controllers are used to limit containers. Most users cannot create cgroups there.
for controller in memory pids; do
  own=$(sed -n "s/^[0-9]*:$controller://p" /proc/self/cgroup)
  cgroup=/sys/fs/cgroup/$controller$own
  [ -z "$own" ] || [ ! -w "$cgroup" ] || { mkdir "$cgroup/lab-$$" && echo $$ > "$cgroup/lab-$$/cgroup.procs"; }
done
exec "$@"

#!/bin/sh
# Usage: run-in-cgroup.sh DIRECTORY/ UNIT COMMAND…
# Runs COMMAND in a sandbox host's directory and in a dedicated cgroup, because two hosts in one cgroup would stop
# each other's services. The cgroup is a systemd scope named after UNIT if possible, and is created directly otherwise.
. ./exec-in-scope.sh
directory=$1 unit=$2
shift 2
cd "$directory" || exit
exec < /dev/null > console.log 2>&1
echo $$ > pid
exec_in_scope "$unit" "lab sandbox in ${directory%/}" "$@"

# Usage: move_to_child_cgroup PARENT
move_to_child_cgroup() {
  mkdir "$1/lab-$$" && echo $$ > "$1/lab-$$/cgroup.procs"
}

# In hybrid mode, the cgroup v2 hierarchy is under `unified`.
cgroup=$(sed -n 's/^0:://p' /proc/self/cgroup)
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  if [ -f "$hierarchy/cgroup.procs" ]; then move_to_child_cgroup "$hierarchy$cgroup"; fi
done
# With cgroup v1, these controllers are used to limit containers. Most users cannot create cgroups there.
for controller in memory pids; do
  hierarchy=/sys/fs/cgroup/$controller
  cgroup=$(sed -n "s/^[0-9]*:$controller://p" /proc/self/cgroup)
  if [ -n "$cgroup" ] && [ -w "$hierarchy$cgroup" ]; then move_to_child_cgroup "$hierarchy$cgroup"; fi
done
exec "$@"

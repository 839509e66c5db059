#!/bin/sh
# Usage: delegate-directory.sh FIRST_ID COUNT COMMAND…
# Transfers ownership of the current directory's files and this process's cgroup to a sandbox, then runs COMMAND.
# The sandbox occupies COUNT user IDs, starting with its root at FIRST_ID. Must run as root.
. ./shift-ownership.sh
first_id=$1 count=$2
shift 2

# The directory itself stays owned by root, because lab also writes to it. Only the sandbox's group may enter it;
# otherwise any user could become root in the sandbox through the guests' setuid programs.
chgrp "$first_id" . && chmod 710 . || exit
mkdir -p root work
# Ignore failures, because files may disappear concurrently. The sandbox reports any file that it cannot use.
shift_ownership "$first_id" "$count" .

# In hybrid mode, the cgroup v2 hierarchy is under `unified`.
cgroup=$(sed -n 's/^0:://p' /proc/self/cgroup)
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/unified; do
  if [ -f "$hierarchy$cgroup/cgroup.procs" ]; then
    chown "$first_id:$first_id" "$hierarchy$cgroup" "$hierarchy$cgroup"/cgroup.*
  fi
done
# With cgroup v1, delegate only the cgroups that host/run-in-cgroup.sh created.
for controller in memory pids; do
  cgroup=$(sed -n "s/^[0-9]*:$controller://p" /proc/self/cgroup)
  case $cgroup in */"lab-$$") chown "$first_id:$first_id" "/sys/fs/cgroup/$controller$cgroup" ;; esac
done
exec "$@"

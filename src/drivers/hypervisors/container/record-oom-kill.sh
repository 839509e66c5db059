#!/bin/sh
# Usage: record-oom-kill.sh GUEST
# Runs when a container has stopped, while its cgroup still exists. If the kernel has killed one of its processes for
# lack of memory, records that in GUEST.oom, so that it is still known after the guest has been fenced or restored. The
# record holds the guest's memory size. It lasts until a clean shutdown, or a start with another size.
set -e
name=$1 record=/run/cluster-lab/$1.oom
. "${0%/*}/values"
cgroup_v1=$CGROUPS_V1/memory/$name
cgroup_v2=/sys/fs/cgroup/system.slice/system-container.slice/container@$name.service

# systemd sets EXIT_STATUS (systemd.exec(5)). A container that shuts down is terminated by SIGINT.
[ "$EXIT_STATUS" != INT ] || rm -f "$record"
# At most one of the two files exists.
grep -qs '^oom_kill [1-9]' "$cgroup_v2/memory.events" "$cgroup_v1/memory.oom_control" || exit 0
[ "$EXIT_STATUS" = INT ] || grep '<currentMemory' "/run/cluster-lab/$name.xml" > "$record"
# Reset the counter. With cgroups v2, systemd removes the cgroup itself.
[ -d "$cgroup_v1" ] || exit 0
# After a power cut, some processes are still exiting. Only the last attempt's error matters.
for _ in $(seq 100); do
  ! rmdir "$cgroup_v1" 2> /dev/null || exit 0
  sleep 0.05
done
rmdir "$cgroup_v1"

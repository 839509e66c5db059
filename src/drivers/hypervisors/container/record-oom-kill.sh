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
has_shut_down_cleanly() { [ "$EXIT_STATUS" = INT ]; }

# The kernel counts the OOM kills in each cgroup. At most one of the two files exists.
has_oom_kill() { grep -qs '^oom_kill [1-9]' "$cgroup_v2/memory.events" "$cgroup_v1/memory.oom_control"; }

# After a power cut, some processes are still exiting, so retry for 5 s. Only the last attempt's error matters.
remove_v1_cgroup() {
  for _ in $(seq 100); do
    if rmdir "$cgroup_v1" 2> /dev/null; then return 0; fi
    sleep 0.05
  done
  rmdir "$cgroup_v1"
}

if has_shut_down_cleanly; then
  rm -f "$record"
elif has_oom_kill; then
  grep '<currentMemory' "/run/cluster-lab/$name.xml" > "$record"
fi
# Remove the cgroup, so that the next boot counts from zero. With cgroups v2, systemd does that itself.
if has_oom_kill && [ -d "$cgroup_v1" ]; then remove_v1_cgroup; fi

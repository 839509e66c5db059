#!/bin/sh
# Usage: run-with-limits.sh GUEST COMMAND…
# Runs COMMAND, which boots a container, within the memory and CPU limits of the container's domain.
set -e
name=$1 domain=/run/cluster-lab/$1.xml
shift
. "${0%/*}/values"
MEMORY_KIB=$(sed -n "s/.*<currentMemory unit='KiB'>\([0-9]*\)<.*/\1/p" "$domain")
vcpus=$(sed -n 's/.*<vcpu[^>]*>\([0-9]*\)<.*/\1/p' "$domain")
# Linux allows one thread per 128 KiB of memory (threads-max in proc(5)).
max_tasks=$((MEMORY_KIB / 128))

# Forget that the guest ran out of memory if it now has a different amount (record-oom-kill.sh).
oom_record=/run/cluster-lab/$name.oom
if [ -e "$oom_record" ] && ! grep -qFf "$oom_record" "$domain"; then rm "$oom_record"; fi

# With cgroups v2, systemd sets the limits. It ignores a limit whose controller the host does not have.
systemctl set-property --runtime "container@$name" "MemoryMax=${MEMORY_KIB}K" MemorySwapMax=0 "TasksMax=$max_tasks"

# Usage: limit_v1 CONTROLLER FILE VALUE
# With cgroups v1, boot.pl has mounted the controllers that the host may use.
limit_v1() {
  [ -d "$CGROUPS_V1/$1" ] || return 0
  mkdir -p "$CGROUPS_V1/$1/$name"
  echo "$3" > "$CGROUPS_V1/$1/$name/$2"
  echo $$ > "$CGROUPS_V1/$1/$name/cgroup.procs"
}
limit_v1 memory memory.limit_in_bytes "${MEMORY_KIB}K"
limit_v1 memory memory.swappiness 0
limit_v1 pids pids.max "$max_tasks"

# CPUs are assigned to guests round-robin. Each host starts at a different offset, so that multiple labs do not all
# compete for the machine's first CPUs.
allowed_cpus=$(sed -n 's/^Cpus_allowed_list:\s*//p' /proc/self/status | tr , '\n' |
  while IFS=- read -r from to; do seq "$from" "${to:-$from}"; done)
cpu_count=$(echo "$allowed_cpus" | wc -l)
offset=$(readlink /proc/self/ns/pid | cksum | cut -d ' ' -f 1)
# GUESTS holds NAME=CPUS for each guest. Skip the CPUs of those that come first.
for guest in $GUESTS; do
  [ "${guest%=*}" != "$name" ] || break
  offset=$((offset + ${guest#*=}))
done
# The list is printed twice so that the selection can wrap around.
cpus=$(printf '%s\n' "$allowed_cpus" "$allowed_cpus" | tail -n "+$((offset % cpu_count + 1))" | head -n "$vcpus")
export MEMORY_KIB
exec taskset --cpu-list "$(echo "$cpus" | paste -sd ,)" "$@"

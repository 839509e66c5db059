#!/bin/sh
# Usage: kill-resource.sh RESOURCE
# Kills the processes of a resource.

# If the resource is a unit of systemd, systemd knows its processes. cibadmin fails for any other resource.
unit=$(cibadmin --query --xpath "//primitive[@id='$1'][@class='systemd' or @class='service']" 2> /dev/null |
  sed -n '1s/.* type="\([^"]*\)".*/\1/p')
[ -z "$unit" ] || exec systemctl kill --signal=KILL "$unit"

# Other processes have the variable that Pacemaker gave to their agent (OCF Resource Agent API), unless they have
# overwritten their environment. The instances of a clone may be named db:0, db:1 …
# A running monitor has this variable too, and also an interval. It is spared, because it shall notice the kill.
pids=$(grep -lszxE "OCF_RESOURCE_INSTANCE=$1(:[0-9]+)?" /proc/[0-9]*/environ |
  xargs -r grep -Lsz '^OCF_RESKEY_CRM_meta_interval=[1-9]' | cut -d / -f 3)
[ -n "$pids" ] || { echo "found no process of $1; lab fault kill-process takes the name of a process" >&2; exit 1; }
# kill fails for a process that has ended meanwhile.
# shellcheck disable=SC2086 # Each process id is an argument.
kill -KILL $pids 2> /dev/null
exit 0

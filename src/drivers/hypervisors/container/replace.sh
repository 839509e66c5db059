#!/bin/sh
# Usage: replace.sh GUEST UNIT DIRECTORY
# Shuts a container down, and removes its DIRECTORY. After two minutes, the script cuts its power.
name=$1 unit=$2 directory=$3
virsh="virsh -c qemu:///system"
main=$(systemctl show --property MainPID --value "$unit") || exit
if [ "$main" != 0 ] && leader=$(pgrep -P "$main"); then
  # systemd starts poweroff.target at this signal (systemd(1)). Pacemaker then moves its resources away.
  kill -s RTMIN+4 "$leader"
  timeout 120 tail --pid "$leader" --sleep-interval 0.1 --follow /dev/null
fi
# virsh also fails for a domain that is off already. So its errors count only if the domain still runs.
errors=$($virsh destroy "$name" 2>&1) || ! $virsh list --name | grep -qxF "$name" || { echo "$errors" >&2; exit 1; }
systemctl stop "$unit" || exit
# The link to the old system goes last, so that the next run finishes this.
find "$directory" -xdev -mindepth 1 ! -path "$directory/host" -delete && rm "$directory/host"

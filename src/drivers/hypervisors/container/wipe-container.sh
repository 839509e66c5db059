#!/bin/sh
# Usage: wipe-container.sh GUEST UNIT DIRECTORY
# Shuts a container down and clears its DIRECTORY. The container is forced off after two minutes.
name=$1 unit=$2 directory=$3
virsh="virsh -c qemu:///system"
main_pid=$(systemctl show --property MainPID --value "$unit") || exit
if [ "$main_pid" != 0 ] && init_pid=$(pgrep -P "$main_pid"); then
  # This signal makes systemd start poweroff.target (systemd(1)), so Pacemaker moves the node's resources away.
  kill -s RTMIN+4 "$init_pid"
  timeout 120 tail --pid "$init_pid" --sleep-interval 0.1 --follow /dev/null
fi
# virsh also fails if the domain is already off, so its errors only matter if the domain is still running.
errors=$($virsh destroy "$name" 2>&1) || ! $virsh list --name | grep -qxF "$name" || { echo "$errors" >&2; exit 1; }
systemctl stop "$unit" || exit
# Remove the link to the old root filesystem last, so that the next run can finish an interrupted cleanup.
find "$directory" -xdev -mindepth 1 ! -path "$directory/host" -delete && rm "$directory/host"

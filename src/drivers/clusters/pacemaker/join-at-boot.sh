#!/bin/sh
# Usage: join-at-boot.sh [first]
# Makes a container join its cluster. The container runs this script before its systemd starts (`joinScript` in
# lab/paths.ts). The argument is `first` in its first boot.

# join-at-boot.ts writes the values.
. /etc/cluster-lab-join.conf
unit=pacemaker deadtime=$SMALL_DEADTIME

# In a large cluster only corosync starts, because lab starts pacemaker in an order (large-cluster.ts). The first node
# is an exception in its first boot. This is safe, because a new cluster has no resources, and so fences no late node.
# The other nodes get the longer dc-deadtime here, which saves a login to each of them.
if [ -n "$LARGE_DEADTIME" ] && [ "$1 $(hostname)" != "first $FIRST_NODE" ]; then
  unit=corosync deadtime=$LARGE_DEADTIME
fi

# A new node gets the cluster properties for fencing. The fencing resources then start a second earlier, because
# Pacemaker's controller sleeps for a second after a change of these properties.
if [ "$1" = first ]; then
  printf '%s\n' "$CIB" | sed "/dc-deadtime/s/$SMALL_DEADTIME/$deadtime/" > "$CIB_PATH"
fi

# Below /run, the unit is enabled for only this boot.
mkdir -p /run/systemd/system/multi-user.target.wants
ln -s "/lib/systemd/system/$unit.service" /run/systemd/system/multi-user.target.wants

#!/bin/sh
# Usage: start.sh GUEST
# Starts a container, which then joins its cluster while it boots. After a fencing, libvirt starts the container without
# this script, so it stays out of the cluster until somebody has looked at it.
set -e
mkdir -p /run/cluster-lab
: > "/run/cluster-lab/$1.joins"
virsh -k 0 -c qemu:///system start "$1"

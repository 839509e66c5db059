#!/bin/sh
# The common prelude of the scripts that save and restore snapshots of KVM guests.

# Ignore signals, or Ctrl-C would leave the guests paused.
trap '' HUP INT TERM

# Usage: virsh_each ARGUMENT…
# Runs a virsh command in parallel for each name on stdin. {} is replaced with the name.
# -k 0 disables keepalive messages, so that virsh waits for a libvirtd that is too busy to answer them.
virsh_each() { xargs -P 0 -I {} virsh -k 0 -c qemu:///system -q "$@"; }

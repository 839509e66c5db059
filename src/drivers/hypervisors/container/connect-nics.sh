#!/bin/sh
# Usage: connect-nics.sh GUEST
# Connects a container to its domain's bridges once unshare(1) has created the network namespace. systemd sets
# MAINPID. Each container has a libvirt domain, whose QEMU runs no OS, so that it can be fenced like a VM.
. ./nics.sh

# shellcheck disable=SC3013 # dash and bash have -ef.
while [ "/proc/$MAINPID/ns/net" -ef /proc/self/ns/net ]; do sleep 0.03; done
n=0
list_nics "$1" | while read -r mac && read -r bridge && read -r nic; do
  # The container's interface must have the name that libvirt reports, such as vnet0. QEMU holds a tap device with
  # that name, so rename it to qvnet0. If the container is rebooting, this has already been done.
  if [ -e "/sys/class/net/$nic/tun_flags" ]; then
    ip link set "$nic" down nomaster && ip link set "$nic" name "q$nic" || exit
  fi
  ip link add "$nic" type veth peer name "eth$n" address "$mac" netns "$MAINPID" || exit
  ip link set "$nic" master "$bridge" up || exit
  # Retry ARP requests after 0.1 s instead of 1 s (arp(7)), because lab connects before the address is configured.
  echo 100 > "/proc/sys/net/ipv4/neigh/$bridge/retrans_time_ms"
  n=$((n + 1))
done

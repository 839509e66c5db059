#!/bin/sh
# Functions for the host side of a container's network interfaces. Other scripts source this file.

# Usage: list_nics GUEST
# Prints the MAC address, bridge and host-side name of each NIC in the domain XML that libvirt-hook.sh has saved: three
# lines per NIC.
list_nics() {
  [ -e "/run/cluster-lab/$1.xml" ] || return 0
  sed -n "/<interface /,/<.interface>/{
    s/.*<mac address='\(.*\)'.*/\1/p
    s/.*<source .*bridge='\([^']*\)'.*/\1/p
    s/.*<target dev='\(.*\)'.*/\1/p
  }" "/run/cluster-lab/$1.xml"
}

# Usage: change_nics GUEST detach|attach|delete
# A container's network stack belongs to the host's kernel. It goes on answering while the container is frozen, and
# closes every connection when the container is killed. Detaching the NICs from their bridges makes the container as
# silent as a machine, and unlike taking a link down, the container cannot notice it.
change_nics() {
  list_nics "$1" | while read -r _ && read -r bridge && read -r nic; do
    # An interface may disappear by itself at any moment.
    case $2 in
      detach) ip link set "$nic" nomaster ;;
      attach) ip link set "$nic" master "$bridge" ;;
      delete) ip link delete "$nic" ;;
    esac || [ ! -e "/sys/class/net/$nic" ] || exit
  done
}

#!/bin/sh
# Usage: set-addresses.sh FILE
# Configures a guest's IP addresses. FILE contains ip(8) commands, including `link set NIC up` for each NIC. Waits
# for each NIC to appear, because the host attaches them while the guest is booting.
while read -r object verb nic _; do
  [ "$object $verb" != 'link set' ] || until [ -e "/sys/class/net/$nic" ]; do sleep 0.02; done
done < "$1"
exec ip -batch "$1"

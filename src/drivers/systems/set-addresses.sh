#!/bin/sh
# Usage: set-addresses.sh FILE
# Gives a guest its addresses. FILE has commands for ip(8), and `link set CARD up` for each network card.
# The host adds the cards while the guest boots.
while read -r object verb card _; do
  [ "$object $verb" != 'link set' ] || until [ -e "/sys/class/net/$card" ]; do sleep 0.02; done
done < "$1"
exec ip -batch "$1"

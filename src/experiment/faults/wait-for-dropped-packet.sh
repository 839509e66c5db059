#!/bin/sh
# Usage: wait-for-dropped-packet.sh FAMILY TABLE
# Fails unless the nft(8) table drops a packet within three seconds.
for _ in $(seq 30); do
  table=$(nft list table "$1" "$2") || exit
  echo "$table" | grep -q 'packets [1-9]' && exit
  sleep 0.1
done
exit 1

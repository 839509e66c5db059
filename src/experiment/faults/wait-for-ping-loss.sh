#!/bin/sh
# Usage: wait-for-ping-loss.sh ADDRESS
# Fails if the guest keeps responding to pings for 20 s.
for _ in $(seq 40); do
  ping -c 1 -W 1 "$1" > /dev/null
  # ping exits with 1 if there is no reply, and with 2 on any other error.
  [ $? != 1 ] || exit 0
  sleep 0.5
done
exit 1

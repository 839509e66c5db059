#!/bin/bash
# Usage: bare-cluster.sh start|power
# Runs on the sandbox host of the web template, and prints how many seconds the cluster itself needs:
#   start   to boot its three nodes, form a cluster and serve the page
#   power   to fail over after node1 has lost power, and to take node1 back
set -e

# Usage: on NODE COMMAND…
# Enters the container directly, which is cheaper than a login.
on() {
  local init
  init=$(pgrep -P "$(systemctl show --value -p MainPID "container@$1")")
  nsenter --mount --pid --net --uts --ipc --target "$init" "${@:2}"
}

wait_until() {
  for _ in {1..600}; do
    if "$@" &> /dev/null; then return; fi
    sleep 0.2
  done
  echo "timed out: $*" >&2
  exit 1
}

# Usage: serves_page NODE
serves_page() {
  local fetch='exec 3<> /dev/tcp/192.168.77.100/80; printf "GET / HTTP/1.0\r\n\r\n" >&3; cat <&3'
  timeout 0.5 bash -c "$fetch" | grep "from $1"
}

has_three_votes() {
  on node2 corosync-quorumtool -s | grep 'Total votes: *3'
}

start_node() {
  virsh -c qemu:///system -q start "$1" &> /dev/null || true
  wait_until on "$1" systemctl start corosync
}

began=$EPOCHREALTIME
if [ "$1" = start ]; then
  for node in node1 node2 node3; do { start_node $node && on $node systemctl start pacemaker; } & done
  wait
else
  virsh -c qemu:///system -q destroy node1 > /dev/null
  wait_until serves_page node2
  start_node node1
  # A node that starts Pacemaker before it is a member elects itself.
  wait_until has_three_votes
  on node1 systemctl start pacemaker
fi
wait_until serves_page node1
awk "BEGIN { print $EPOCHREALTIME - $began }"

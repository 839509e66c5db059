#!/bin/sh
# shellcheck disable=SC2154 # vif-bridge sets the lowercase variables.
# A hook sourced by Xen's vif-bridge. It adds anti-spoofing filters to each new port on the private bridge before
# the guest runs. The fencing protocol trusts the network, so a guest that can impersonate another could replay or
# answer its requests.
# bridge.ts sets BRIDGE, HOST (dom0's address), GROUP and PORT (for fencing), and GUESTS (`MAC=ADDRESS …`).
lab_print_filters() {
  port_mac=$(xenstore-read "$XENBUS_PATH/mac")
  for guest in $GUESTS; do
    [ "${guest%=*}" != "$port_mac" ] || continue
    echo "prio 1 protocol all flower src_mac ${guest%=*} action drop"
    echo "prio 2 protocol arp flower arp_sip ${guest#*=} action drop"
    echo "prio 3 protocol ip flower src_ip ${guest#*=} action drop"
  done
  echo "prio 2 protocol arp flower arp_sip $HOST action drop"
  echo "prio 3 protocol ip flower src_ip $HOST action drop"
  # Only dom0 may connect to fence_xvm. Fragmentation would hide the port, and VLAN 0 would hide the whole packet.
  echo "prio 3 protocol ip flower ip_proto tcp dst_port $PORT action drop"
  echo 'prio 3 protocol ip flower ip_proto tcp ip_flags frag action drop'
  echo 'prio 4 protocol 802.1q flower vlan_id 0 action drop'
  echo 'prio 5 protocol 802.1ad flower vlan_id 0 action drop'
  # A flood would crowd other guests' requests out of the daemon's socket buffer.
  echo "prio 6 protocol ip flower dst_ip $GROUP action police rate 100kbit burst 10k drop"
}

if [ "$command $bridge" = "online $BRIDGE" ]; then
  # The port itself receives frames for 01:80:c2:00:00:02, so a router advertisement could bypass the bridge.
  sysctl -qew "net/ipv6/conf/$dev/disable_ipv6=1"
  { echo "qdisc replace dev $dev clsact"; lab_print_filters | sed "s/^/filter add dev $dev ingress /"; } | tc -batch -
fi

#!/bin/sh
# shellcheck disable=SC2154 # vif-bridge sets the variables in lower case.
# A hook of Xen's vif-bridge, which sources it. It guards each new port of the private bridge, before its guest runs.
# The fencing protocol trusts the network: a guest that can speak for another one can replay or answer its requests.
# bridge.ts sets BRIDGE, HOST (the address of dom0), GROUP and PORT (of fencing), and GUESTS (`MAC=ADDRESS …`).
lab_filters() {
  own=$(xenstore-read "$XENBUS_PATH/mac")
  for guest in $GUESTS; do
    [ "${guest%=*}" != "$own" ] || continue
    echo "prio 1 protocol all flower src_mac ${guest%=*} action drop"
    echo "prio 2 protocol arp flower arp_sip ${guest#*=} action drop"
    echo "prio 3 protocol ip flower src_ip ${guest#*=} action drop"
  done
  echo "prio 2 protocol arp flower arp_sip $HOST action drop"
  echo "prio 3 protocol ip flower src_ip $HOST action drop"
  # Only dom0 may call fence_xvm. A fragment would hide the port, and the VLAN 0 would hide the whole packet.
  echo "prio 3 protocol ip flower ip_proto tcp dst_port $PORT action drop"
  echo 'prio 3 protocol ip flower ip_proto tcp ip_flags frag action drop'
  echo 'prio 4 protocol 802.1q flower vlan_id 0 action drop'
  echo 'prio 5 protocol 802.1ad flower vlan_id 0 action drop'
  # A flood would push the requests of the other guests out of the daemon's socket.
  echo "prio 6 protocol ip flower dst_ip $GROUP action police rate 100kbit burst 10k drop"
}

if [ "$command $bridge" = "online $BRIDGE" ]; then
  # The port itself takes frames for 01:80:c2:00:00:02, so a router advertisement could get around the bridge.
  sysctl -qew "net/ipv6/conf/$dev/disable_ipv6=1"
  { echo "qdisc replace dev $dev clsact"; lab_filters | sed "s/^/filter add dev $dev ingress /"; } | tc -batch -
fi

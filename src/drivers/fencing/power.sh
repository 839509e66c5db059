#!/bin/sh
# Usage: power.sh GUEST status|on|off
# All emulated devices read and switch a guest with this script. The file FAULTS/GUEST contains the kind of misbehaviour
# (emulated.ts). While GUEST.claims-off exists, a device that lies says that the guest is off. start-devices.sh handles
# `dead` and `locked`.
#
# A device that cannot read the power never says "off", because the cluster would take a running guest for fenced.
# So a device says "off" only if this script prints `off`, and "on" in all other cases. It must not stay silent, because
# fence_apc_snmp and fence_virsh take an answer that they do not know for "off".
guest=$1 asked=$2 claim=$FAULTS/$1.claims-off
# A guest without a fault has no such file.
read -r fault 2> /dev/null < "$FAULTS/$guest"
domain=$(virsh domstate "$guest") || exit
case $domain in 'shut off' | crashed) now=off ;; *) now=on ;; esac
[ "$fault" != late ] || sleep 3
case $fault:$asked in
  lies:off) touch "$claim"; exit ;;
  lies:on) rm -f "$claim"; exit ;;
  lies:status) [ ! -e "$claim" ] || now=off ;;
  stuck:off | stays-off:on) exit ;;
  slow:off) sleep 10 ;;
esac
case $asked:$now in
  status:*) echo $now ;;
  on:off) virsh --quiet start "$guest" ;;
  off:on) virsh --quiet destroy "$guest" ;;
esac

#!/bin/sh
# Usage: power.sh GUEST status|on|off|reset
# Queries or sets a guest's power state on behalf of any emulated device. FAULTS/GUEST contains the injected fault
# (see emulated-device.ts). With the `lies` fault, the guest is reported as off while GUEST.claims-off exists.
# start-devices.sh handles `dead` and `locked`.
#
# A device that cannot read the power state must never report "off", or the cluster would consider a running guest
# fenced. Devices therefore report "off" only if this script prints `off`, and "on" otherwise. They must report
# something, because fence_apc_snmp and fence_virsh treat an unrecognised response as "off".
guest=$1 action=$2 claims_off_file=$FAULTS/$1.claims-off
if [ "$action" = reset ]; then
  sh "$0" "$guest" off && sh "$0" "$guest" on
  exit
fi
# The file exists only while a fault is injected.
read -r fault 2> /dev/null < "$FAULTS/$guest"
domain=$(virsh domstate "$guest") || exit
case $domain in 'shut off' | crashed) state=off ;; *) state=on ;; esac
[ "$fault" != late ] || sleep 3
case $fault:$action in
  lies:off) touch "$claims_off_file"; exit ;;
  lies:on) rm -f "$claims_off_file"; exit ;;
  lies:status) [ ! -e "$claims_off_file" ] || state=off ;;
  stuck:off | stays-off:on) exit ;;
  slow:off) sleep 10 ;;
esac
case $action:$state in
  status:*) echo $state ;;
  on:off) virsh --quiet start "$guest" ;;
  off:on) virsh --quiet destroy "$guest" ;;
esac

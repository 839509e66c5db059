#!/bin/sh
# Usage: power.sh GUEST status|on|off|reset
# Queries or sets a guest's power state on behalf of any emulated fence device. To test how the cluster copes with a
# broken device, `lab fault device` writes one of these faults to the file $FAULTS/GUEST:
#   late        every request is delayed by 3 s
#   slow        powering off takes 10 s
#   stuck       `off` succeeds but does nothing
#   stays-off   `on` succeeds but does nothing
#   lies        `off` does nothing, but the guest is then reported as off, for as long as GUEST.claims-off exists
# start-devices.sh handles the faults `dead` and `locked`.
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
case $action in
  status) echo $state ;;
  on) if [ $state = off ]; then virsh --quiet start "$guest"; fi ;;
  off) if [ $state = on ]; then virsh --quiet destroy "$guest"; fi ;;
esac

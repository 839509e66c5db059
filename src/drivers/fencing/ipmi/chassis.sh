#!/bin/sh
# Usage: chassis.sh GUEST get power
#        chassis.sh GUEST set power 0|1
#        chassis.sh GUEST set reset 1
# Called by ipmi_sim(1) to query or set a guest's power state. Other requests, such as a soft shutdown, fail.
# $HERE/power is the installed copy of ../power.sh, which controls the guest. If it cannot read the state, the answer
# is "on", because a false "off" would make the cluster believe that fencing has succeeded.
case "$2 $3 $4" in
  'get power '*) [ "$(sh "$HERE/power" "$1" status)" = off ] && echo power:0 || echo power:1 ;;
  'set power 0') sh "$HERE/power" "$1" off ;;
  'set power 1') sh "$HERE/power" "$1" on ;;
  'set reset 1') sh "$HERE/power" "$1" reset ;;
  *) exit 1 ;;
esac

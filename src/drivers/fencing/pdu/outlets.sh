#!/bin/sh
# Usage: outlets.sh -g OID
#        outlets.sh -s OID TYPE VALUE
# Called by snmpd(8) to query or switch an outlet. 1 is on and 2 is off (PowerNet-MIB,
# rPDUOutletControlOutletCommand and rPDUOutletStatusOutletState).
# Switching runs in the background because SNMP times out after one second. Its output is redirected because snmpd
# waits for the pipe to close. The agent still detects a failure, since it reads the state back afterwards.
outlet=${2##*.}
# GUESTS holds OUTLET=NAME for each guest.
for entry in $GUESTS; do
  if [ "${entry%%=*}" = "$outlet" ]; then guest=${entry#*=}; fi
done
if [ -z "$guest" ]; then
  [ "$1" != -s ] || echo not-writable
  exit 0
fi
case "$1 ${2%.*} $4" in
  '-g .1.3.6.1.4.1.318.1.1.12.3.5.1.1.4 ')
    [ "$(sh "$HERE/power" "$guest" status)" = off ] && state=2 || state=1
    printf '%s\ninteger\n%s\n' "$2" "$state" ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 1') sh "$HERE/power" "$guest" on > /dev/null 2>&1 & ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 2') sh "$HERE/power" "$guest" off > /dev/null 2>&1 & ;;
  # snmpd treats empty output as success. Reboot (3) is rejected too: a failed one would also read back as "on".
  '-s '*) echo wrong-value ;;
esac

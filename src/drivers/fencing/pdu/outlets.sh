#!/bin/sh
# Usage: outlets.sh -g OID
#        outlets.sh -s OID TYPE VALUE
# snmpd(8) runs this script to read or switch an outlet. 1 is on, and 2 is off (PowerNet-MIB,
# rPDUOutletControlOutletCommand and rPDUOutletStatusOutletState).
# The script ends before the guest is switched, because SNMP waits only for a second. snmpd would also wait for output
# that is not closed. If the switch fails, the agent notices it, because it reads the state afterwards.
outlet=${2##*.}
for one in $GUESTS; do [ "${one%%=*}" != "$outlet" ] || guest=${one#*=}; done
[ "$guest" ] || exit 0
case "$1 ${2%.*} $4" in
  '-g .1.3.6.1.4.1.318.1.1.12.3.5.1.1.4 ')
    [ "$(sh "$HERE/power" "$guest" status)" = off ] && state=2 || state=1
    printf '%s\ninteger\n%s\n' "$2" "$state" ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 1') sh "$HERE/power" "$guest" on > /dev/null 2>&1 & ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 2') sh "$HERE/power" "$guest" off > /dev/null 2>&1 & ;;
esac

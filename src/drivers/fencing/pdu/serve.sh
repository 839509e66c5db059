#!/bin/sh
# Runs snmpd(8) as an APC Rack PDU. For requests about outlets, snmpd runs outlets.sh (snmpd.conf(5), pass).
# emulated.ts describes the variables.
cat > snmpd.conf << END
createUser admin SHA "$PASSWORD"
rwuser admin auth
sysObjectID .1.3.6.1.4.1.318.1.3.4.5
pass .1.3.6.1.4.1.318.1.1.12.3 /bin/sh $HERE/outlets
END
export SNMP_PERSISTENT_DIR="$PWD"
exec snmpd -f -Lo -C -c snmpd.conf "udp:$ADDRESS:161"

import { emulated, login } from '../emulated.ts';

/** A shell script that runs snmpd(8) as an APC Rack PDU. For requests about outlets, snmpd runs `outlets` (snmpd.conf(5), pass). */
const serve = `cat > snmpd.conf << END
createUser admin SHA "$PASSWORD"
rwuser admin auth
sysObjectID .1.3.6.1.4.1.318.1.3.4.5
pass .1.3.6.1.4.1.318.1.1.12.3 /bin/sh $HERE/outlets
END
export SNMP_PERSISTENT_DIR=$PWD
exec snmpd -f -Lo -C -c snmpd.conf "udp:$ADDRESS:161"
`;

/**
 * Reads or switches an outlet. snmpd runs this script with `-g OID` or `-s OID TYPE VALUE`. 1 is on, and 2 is off (PowerNet-MIB,
 * rPDUOutletControlOutletCommand and rPDUOutletStatusOutletState). The script ends before the guest is switched, because SNMP waits only
 * for a second. snmpd would also wait for output that is not closed. If the switch fails, the agent notices it, because it reads the state afterwards.
 */
const outlets = `outlet=\${2##*.}
for one in $GUESTS; do [ "\${one%%=*}" != "$outlet" ] || guest=\${one#*=}; done
[ "$guest" ] || exit 0
case "$1 \${2%.*} $4" in
  '-g .1.3.6.1.4.1.318.1.1.12.3.5.1.1.4 ')
    [ "$(sh "$HERE/power" "$guest" status)" = on ] && state=1 || state=2
    printf '%s\\ninteger\\n%s\\n' "$2" "$state" ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 1') sh "$HERE/power" "$guest" on > /dev/null 2>&1 & ;;
  '-s .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 2') sh "$HERE/power" "$guest" off > /dev/null 2>&1 & ;;
esac
`;

/** A power strip whose outlets can be switched. */
export const pdu = emulated({
  name: 'pdu',
  says: 'an outlet of a power switch for each guest, at the request of fence_apc_snmp',
  // `elsewhere`: the program, and its packages in Fedora, openSUSE and Arch Linux ('' if there is none).
  packages: [{ name: 'snmpd', elsewhere: ['/usr/sbin/snmpd', 'net-snmp', 'net-snmp', 'net-snmp'] }],
  agent: 'fence_apc_snmp',
  isShared: true,
  options: (lab, { name, nodeId }) => ({
    ...login(lab),
    snmp_version: 3,
    snmp_auth_prot: 'SHA',
    snmp_sec_level: 'authNoPriv',
    pcmk_host_map: `${name}:${nodeId}`,
  }),
  scripts: { serve, outlets },
});

import type { LabOnHost } from '../../config/lab.ts';
import { decodeText } from '../../model/change.ts';
import {
  brokenResult,
  type DoctorCheck,
  createDoctorCheck,
  createCommandFix,
  type Fix,
  okResult,
  unknownResult,
} from './check.ts';
import { fencePortFreeCheck } from './firewall-checks.ts';
import { fencingKeysMatchCheck } from './keys.ts';
import { advise, labUp } from '../../model/hint.ts';

/**
 * Returns checks that a guest's multicast request can reach the fence daemon and that the reply can get back.
 * @param restartFix - restarts the daemon
 * @param unit - the daemon's systemd unit, if it has one
 */
export const multicastFencingChecks = (lab: LabOnHost, restartFix: Fix, unit?: string): readonly DoctorCheck[] => [
  multicastGroupCheck(lab, restartFix),
  fencingKeysMatchCheck(lab, unit === undefined ? undefined : { unit, restartFix }),
  multicastQuerierCheck(lab),
  fencePortFreeCheck(lab),
];

/** Without a querier, a bridge with multicast snooping stops forwarding fence requests after about 4 min. */
const multicastQuerierCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('multicast', lab, async ({ host }) => {
    const { bridge } = lab.network;
    const directory = `/sys/class/net/${bridge}/bridge`;
    const [snooping, querier] = await Promise.all([
      host.readFile(`${directory}/multicast_snooping`).then(decodeText),
      host.readFile(`${directory}/multicast_querier`).then(decodeText),
    ]);
    // Before Linux 2.6.34, bridges had no multicast snooping, and this file did not exist.
    if ((snooping ?? '0').trim() === '0')
      return okResult(`multicast snooping is disabled on ${bridge}`, 'multicast is flooded to all ports');
    // Any kernel recent enough for xl and systemd floods multicast in the absence of a querier
    // (br_multicast_querier_exists). If there is a querier, the host responds to it.
    if (lab.host.hasPrivateBridges)
      return okResult(
        `multicast snooping is enabled on ${bridge}`,
        'the bridge floods multicast when there is no querier',
      );
    if (querier === undefined)
      return unknownResult(`multicast snooping is enabled on ${bridge}; cannot read its querier setting`);
    if (querier.trim() === '1')
      return okResult(
        `multicast snooping and the querier are enabled on ${bridge}`,
        'multicast group memberships will not expire',
      );
    return brokenResult(`multicast snooping is enabled on ${bridge} without a querier`, {
      name: 'snooping-without-querier',
      message: `${bridge} has no multicast querier, so it will soon stop forwarding fence requests to ${lab.host.name}`,
      fix: createCommandFix(
        advise(`enable the multicast querier on ${bridge} (rerun `, labUp, ' after each host reboot)'),
        lab.host.name,
        ['ip', 'link', 'set', 'dev', bridge, 'type', 'bridge', 'mcast_querier', '1'],
      ),
    });
  });

/** Returns the NICs that have joined a multicast group. `ip maddr show` prints each NIC followed by its groups. */
export const parseMulticastGroupNics = (group: string, output: string): readonly string[] =>
  output
    .split(/^\d+:\s+/m)
    .map((part) => part.split(/\s+/))
    .flatMap(([nic = '', ...words]) => (words.includes(group) ? [nic] : []));

/**
 * Checks that the fence daemon has joined its multicast group on the bridge. If it is configured with an invalid
 * interface, it joins on the default route's NIC instead.
 */
const multicastGroupCheck = (lab: LabOnHost, restartFix: Fix): DoctorCheck =>
  createDoctorCheck('listener', lab, async ({ host }) => {
    const { address } = lab.fencing;
    const { bridge } = lab.network;
    const { stdout } = await host.read(['ip', 'maddr', 'show']);
    if (stdout === '') return unknownResult('cannot list multicast groups');
    const nics = parseMulticastGroupNics(address, stdout);
    if (nics.includes(bridge))
      return okResult(
        `${lab.host.name} has joined multicast group ${address} on ${bridge}`,
        'the fence daemon can receive requests',
      );
    // If the host's address is on a NIC attached to the bridge, the daemon may join the group on that NIC.
    const attached = lab.host.addressOnBridge ? undefined : nics.find((nic) => nic !== 'lo');
    if (attached !== undefined)
      return okResult(`${lab.host.name} has joined multicast group ${address} on ${attached}`);
    const elsewhere = nics.length > 0 ? ` (only on ${nics.join(', ')})` : '';
    const message = `${lab.host.name} has not joined multicast group ${address} on ${bridge}${elsewhere}`;
    return brokenResult(message, { name: 'group-not-joined', message, fix: restartFix });
  });

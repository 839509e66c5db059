import type { HostReader } from '../../model/host.ts';
import { pluralize } from '../../util/text.ts';
import { parseSubnet, formatSubnet } from '../../config/addresses.ts';
import {
  DEFAULT_LAB_SOURCE,
  getHostAddressInNetwork,
  type LabOnHost,
  libvirtUri,
  isBridgeManaged,
  type Network,
} from '../../config/lab.ts';
import { formatPatchedYamlLines, buildNetworkPatch } from '../../config/config-patch.ts';
import { readHostAddressesInSubnet, readNicAddresses, readOtherBridgeSubnet } from '../../facts/host-address.ts';
import { chapterIds } from '../../model/ids.ts';
import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  type Fix,
  okResult,
  type DoctorCheck,
  createDoctorCheck,
} from './check.ts';
import { diagnoseGuestIsolation } from './firewall-checks.ts';
import { advise, labUp, otherLabCommand, verbatim } from '../../model/hint.ts';

/** Checks that the bridge exists, has a host address, and carries traffic between the guests. */
export const bridgeCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('bridge', lab, async ({ host }) => {
    const { bridge } = lab.network;
    const [cause, [address], ports] = await Promise.all([
      diagnoseBridge(host, lab, lab.network),
      readHostAddressesInSubnet(host, lab, lab.network),
      host.list(`/sys/class/net/${bridge}/brif`),
    ]);
    if (cause) return brokenResult(cause.message, cause);
    const attached = ports === undefined ? '' : `, ${pluralize(ports.length, 'port')}`;
    return okResult(`${bridge} has ${address ?? 'no address'}${attached}`, 'the guests and the host share a network');
  });

/**
 * Returns the problem with a network's bridge, if any. Only bridges that lab creates are repaired automatically.
 */
export async function diagnoseBridge(host: HostReader, lab: LabOnHost, network: Network): Promise<Problem | undefined> {
  const { bridge, subnet, made } = network;
  const desired = getHostAddressInNetwork(lab, network);
  const [hasBridge, addresses, firewallCause] = await Promise.all([
    host.stat(`/sys/class/net/${bridge}/bridge`),
    readHostAddressesInSubnet(host, lab, network),
    diagnoseGuestIsolation(host, bridge),
  ]);
  // On secondary networks, the host needs an address only if lab.yaml specifies one.
  const hasAddress =
    desired === undefined ? addresses.length > 0 || network !== lab.network : addresses.includes(desired);
  if (hasBridge && hasAddress) return firewallCause;
  const fix = isBridgeManaged(lab, network)
    ? createRerunChaptersFix('recreate the bridge', chapterIds.prerequisites)
    : await suggestBridges(host, lab, network, hasBridge !== undefined);
  if (hasBridge) {
    const message = `${bridge} has no address ${desired ?? `in ${subnet}`}, so ${host.name} cannot reach the guests`;
    return { name: 'bridge-without-address', message, fix };
  }
  // `made` is set if lab.yaml specifies no bridge, even on a user-provided KVM host, where none is created.
  const isNamed = !made || isBridgeManaged(lab, network);
  const unspecifiedMessage =
    `lab.yaml must specify an existing bridge on ${host.name}; ` + 'lab does not create one on this host';
  return {
    name: 'bridge-missing',
    message: isNamed ? `Linux bridge ${bridge} does not exist on ${host.name}` : unspecifiedMessage,
    fix,
  };
}

/** Warns about what it means to use the subnet of an existing bridge. */
export const describeLanUse = ({ bridge }: Network, subnet: string): string =>
  `${bridge} is on ${subnet}, so the guests will take addresses on that LAN`;

/** Suggests the host's existing bridges without picking one: only the user knows which the guests may use. */
async function suggestBridges(host: HostReader, lab: LabOnHost, network: Network, hasBridge: boolean): Promise<Fix> {
  const formatLines = (bridge: string, subnet: string) =>
    formatPatchedYamlLines(lab, buildNetworkPatch(lab, network, { bridge, subnet }));
  // The default source means that there is no lab.yaml yet.
  const file =
    lab.source === DEFAULT_LAB_SOURCE[0]
      ? advise('lab.yaml (run ', otherLabCommand('init'), ' to create the file)')
      : 'lab.yaml';
  const lan = hasBridge ? await readOtherBridgeSubnet(host, lab, network) : undefined;
  if (lan !== undefined)
    return {
      message: advise(`${describeLanUse(network, lan)}; to allow that, put this line in `, file),
      command: formatLines(network.bridge, lan).join('\n'),
    };
  const nics = await readNicAddresses(host);
  const bridges = await Promise.all(nics.map(({ nic }) => host.stat(`/sys/class/net/${nic}/bridge`)));
  const lines = nics.flatMap(({ nic, address }, n) => {
    const subnet = bridges[n] && parseSubnet(address);
    return subnet ? formatLines(nic, formatSubnet(subnet)) : [];
  });
  if (lab.host.hasPrivateBridges) {
    const linux =
      lines.length > 0
        ? advise('specify a Linux bridge in lab.yaml: ', verbatim(lines.join(' or ')))
        : 'Open vSwitch is not supported';
    return {
      message: advise(linux, '; to use a private bridge, remove network.bridge from lab.yaml and run'),
      command: labUp,
    };
  }
  if (lines.length > 0)
    return { message: advise('select a bridge by adding this line to ', file), command: lines.join('\n  or: ') };
  if (lab.host.bridge !== undefined && hasBridge)
    return {
      message:
        `set network.subnet in lab.yaml to a subnet that ${host.name} can reach through ${network.bridge}; ` +
        'to list its addresses',
      command: 'ip -o -4 address show',
      where: host.name,
    };
  if (lab.host.bridge !== undefined)
    return { message: "start xend's bridge", command: '/etc/xen/scripts/network-bridge start', where: host.name };
  const command = `virsh -c ${libvirtUri} net-start default`;
  return {
    message: `${host.name} has no bridge with an IP address; start libvirt's default network`,
    command,
    where: host.name,
  };
}

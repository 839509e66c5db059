import { isInSubnet, parseSubnet, type Subnet, numberToIpv4 } from '../../../config/addresses.ts';
import { getHostAddressOrDefault, type Lab, type LabOnHost, type Network } from '../../../config/lab.ts';
import { formatPatchedYamlLines, buildNetworkPatch } from '../../../config/config-patch.ts';
import { getHostPaths, HOST_LABS_DIRECTORY } from '../../../config/paths.ts';
import { causeToUnmetRequirement } from '../../checks/check.ts';
import { diagnoseGuestIsolation } from '../../checks/firewall-checks.ts';
import { readNicAddresses } from '../../../facts/host-address.ts';
import { renderMarkerLine } from '../../../formats/ownership-marker.ts';
import { renderShellVariables } from '../../../model/quote.ts';
import { filterAsync, flatMapAsync } from '../../../util/async-arrays.ts';
import { $, type Change, command, type CommandChange, file, noticeChange, decodeText } from '../../../model/change.ts';
import { UnmanagedObjectError, RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { toInlineScript } from '../../../model/sh.ts';
import { readOwnershipXattr } from '../../../steps/ownership.ts';
import { planManagedFile, planManagedFileRemoval } from '../../../steps/managed-file.ts';
import { task } from '../../../steps/task.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { advise, otherLabCommand, verbatim } from '../../../model/hint.ts';
import antiSpoofingHookScript from './anti-spoofing-hook.sh';

/*
 * A private bridge has only guest ports, no NAT and no IPv6, and dom0 does not forward its traffic. It is not in
 * any configuration file, so it does not survive a reboot. Each lab that uses it keeps a bridge-NAME file in its
 * directory, and these files serve as the bridge's ownership marker.
 */

const bridgeMarkerPath = (lab: string, bridge: string) => `${HOST_LABS_DIRECTORY}/${lab}/bridge-${bridge}`;

/** Xen runs the scripts in this directory after attaching a guest's interface (xen-hotplug-common.sh). */
const hooksDirectory = '/etc/xen/scripts/vif-post.d';
const hookPath = ({ name }: Lab) => `${hooksDirectory}/lab-${name}.hook`;

/** A hook is needed because each boot creates a new port. Xen sources it, so a subshell contains its variables. */
function renderHook(lab: LabOnHost, bridge: string): string {
  const values = renderShellVariables({
    BRIDGE: bridge,
    HOST: getHostAddressOrDefault(lab),
    GROUP: lab.fencing.address,
    PORT: String(lab.fencing.port),
    GUESTS: lab.guests.map(({ mac, address }) => `${mac.toLowerCase()}=${address}`).join(' '),
  });
  return [renderMarkerLine(lab.name), `(\n${values}${toInlineScript(antiSpoofingHookScript)}`, ')\n'].join('\n');
}

/** Returns the commands that isolate the guests from the host's other networks. They only affect this bridge. */
export async function planBridgeIsolation(host: HostReader, bridge: string): Promise<readonly CommandChange[]> {
  const settings = [
    ['ipv4', 'forwarding', '0'],
    ['ipv6', 'disable_ipv6', '1'],
  ] as const;
  return flatMapAsync(settings, async ([family, name, value]) => {
    const familyPath = `/proc/sys/net/${family}`;
    const [hasFamily, current] = await Promise.all([
      host.stat(familyPath),
      host.readFile(`${familyPath}/conf/${bridge}/${name}`),
    ]);
    // sysctl(8) expects dots in an interface name to be written as slashes.
    const setting = `net.${family}.conf.${bridge.replaceAll('.', '/')}.${name}=${value}`;
    return hasFamily && decodeText(current)?.trim() !== value ? [$`sysctl -w ${setting}`] : [];
  });
}

async function readLabsUsingBridge(host: HostReader, bridge: string): Promise<readonly string[]> {
  return filterAsync((await host.list(HOST_LABS_DIRECTORY)) ?? [], (lab) => host.stat(bridgeMarkerPath(lab, bridge)));
}

/**
 * Creates a private bridge. The step fails with UnmanagedObjectError if the bridge exists but was not created by
 * lab, or if the host already uses its subnet.
 */
export const ensurePrivateBridge: NonNullable<HypervisorDriver['ensureBridge']> = (lab, network) => {
  const { bridge, prefix } = network;
  const address = `${getHostAddressOrDefault(lab, network)}/${prefix}`;
  return task({ title: `Create private bridge ${bridge}` }, async ({ host }) => {
    const [flags, hasMarker, nics, firewall, isolation, hook] = await Promise.all([
      host.readFile(`/sys/class/net/${bridge}/flags`),
      host.stat(bridgeMarkerPath(lab.name, bridge)),
      readNicAddresses(host),
      diagnoseGuestIsolation(host, bridge).then(causeToUnmetRequirement),
      planBridgeIsolation(host, bridge),
      planManagedFile({ host }, lab, { path: hookPath(lab), mode: 0o755, text: renderHook(lab, bridge) }),
      assertSubnetUnused(host, lab, network),
    ]);
    if (flags && !hasMarker && (await readLabsUsingBridge(host, bridge)).length === 0)
      throw new UnmanagedObjectError(
        `${bridge} already exists and was not created by lab`,
        'to use the existing bridge, ' +
          `add "${formatPatchedYamlLines(lab, buildNetworkPatch(lab, network, { bridge })).join()}" to lab.yaml`,
      );
    if (firewall) throw new RefusedError(firewall.message, firewall.hint);
    // IFF_UP is the lowest bit (netdevice(7)).
    const isUp = Number(decodeText(flags)) % 2 === 1;
    const hasAddress = nics.some((entry) => entry.nic === bridge && entry.address === address);
    const commands = [
      ...(flags ? [] : [$`ip link add name ${bridge} address ${deriveBridgeMac(network)} type bridge`]),
      ...isolation,
      ...(hasAddress ? [] : [$`ip address add ${address} dev ${bridge}`]),
      ...(isUp ? [] : [$`ip link set dev ${bridge} up`]),
    ];
    return [
      ...(hasMarker ? [] : [file(bridgeMarkerPath(lab.name, bridge), 0o644, `${renderMarkerLine(lab.name)}\n`)]),
      ...hook,
      ...commands.map((entry) => ({ ...entry, creates: `the bridge ${bridge}` })),
    ];
  });
};

/** Without a fixed MAC address, a bridge borrows one from a port and changes it as guests come and go. */
function deriveBridgeMac({ subnet }: Network): string {
  const bytes = numberToIpv4((parseSubnet(subnet) as Subnet).network).split('.');
  return ['02', '00', ...bytes.map((byte) => Number(byte).toString(16).padStart(2, '0'))].join(':');
}

/**
 * Parses the subnets and their devices from `ip -4 route show table all`. A single address is treated as the
 * smallest subnet. `parseSubnet` rejects the default route and the two /1 routes that VPNs replace it with.
 */
function parseRoutes(stdout: string) {
  const routes = [...stdout.matchAll(/^(?:local )?([\d.]+)(?:\/(\d+))? (?:.* )?dev (\S+)/gm)];
  return routes.flatMap(([, start = '', prefix = '32', nic = '']) => {
    const subnet = parseSubnet(`${start}/${Math.min(30, Number(prefix))}`);
    return subnet ? [{ subnet, nic }] : [];
  });
}

/**
 * Checks that the bridge would not capture the host's traffic to another network. A broader route via a gateway
 * also counts, because there may be machines behind it.
 * @throws UnmanagedObjectError
 */
async function assertSubnetUnused(host: HostReader, lab: LabOnHost, network: Network): Promise<void> {
  const { stdout } = await host.read(['ip', '-4', 'route', 'show', 'table', 'all']);
  // The lab's former bridges are removed first.
  const own = [network.bridge, ...(await readMarkedBridges(host, lab))];
  const routes = parseRoutes(stdout).filter(({ nic }) => !own.includes(nic));
  const findOverlap = (candidate: Subnet) =>
    routes.find(
      ({ subnet }) =>
        isInSubnet(subnet, numberToIpv4(candidate.network)) || isInSubnet(candidate, numberToIpv4(subnet.network)),
    );
  const overlap = findOverlap(parseSubnet(network.subnet) as Subnet);
  if (!overlap) return;
  const free = ['192.168.177.0/24', '172.29.77.0/24', '10.177.77.0/24'].find(
    (subnet) => !findOverlap(parseSubnet(subnet) as Subnet),
  );
  const line = formatPatchedYamlLines(lab, buildNetworkPatch(lab, network, { subnet: free ?? 'SUBNET' })).join();
  throw new UnmanagedObjectError(
    `subnet ${network.subnet} is already in use on ${host.name} (interface ${overlap.nic})`,
    advise(
      `to use another subnet, add "${line}" to lab.yaml (run `,
      otherLabCommand('init'),
      ' if the file does not exist),\nor set network.bridge to an existing bridge on the host',
    ),
  );
}

/** Reads the names of the bridges that this lab has created or shares. */
async function readMarkedBridges(host: HostReader, lab: Lab): Promise<readonly string[]> {
  const files = (await host.list(getHostPaths(lab).state)) ?? [];
  return files.flatMap((name) => /^bridge-(.+)$/.exec(name)?.[1] ?? []);
}

/** Returns the changes that delete bridges, unless another lab or an unmanaged domain uses them. */
function planBridgeDeletion(
  host: HostReader,
  lab: Lab,
  bridges: readonly string[],
  readAttachedDomains: BridgeDomainReader,
) {
  return flatMapAsync(bridges, async (bridge): Promise<readonly Change[]> => {
    const [exists, labs, domains] = await Promise.all([
      host.stat(`/sys/class/net/${bridge}`),
      readLabsUsingBridge(host, bridge),
      readAttachedDomains(bridge),
    ]);
    if (!exists || labs.some((name) => name !== lab.name)) return [];
    const remove = ['ip', 'link', 'delete', 'dev', bridge] as const;
    if (domains.length === 0) return [command(remove, { stops: `the bridge ${bridge}` })];
    return [
      noticeChange(
        advise(
          `keeping ${bridge}, which is in use by ${domains.join(' and ')}; to remove the bridge, run: `,
          verbatim(remove.join(' ')),
        ),
      ),
    ];
  });
}

/** Implements `planFormerBridgeRemoval`. The markers go last, because they identify the bridges. */
export async function planFormerPrivateBridgeRemoval(
  host: HostReader,
  lab: Lab,
  readAttachedDomains: BridgeDomainReader,
): Promise<readonly Change[]> {
  const former = (await readMarkedBridges(host, lab)).filter(
    (name) => !lab.networks.some(({ bridge }) => bridge === name),
  );
  return [
    ...(await planBridgeDeletion(host, lab, former, readAttachedDomains)),
    ...former.map((bridge) => command(['rm', '-f', bridgeMarkerPath(lab.name, bridge)])),
  ];
}

/** Returns the changes that remove a lab's private bridges and their hook. */
export async function planPrivateBridgeRemoval(
  host: HostReader,
  lab: Lab,
  readAttachedDomains: BridgeDomainReader,
): Promise<readonly Change[]> {
  const removed = await planBridgeDeletion(host, lab, await readMarkedBridges(host, lab), readAttachedDomains);
  const [hook, hookFiles, marker] = await Promise.all([
    planManagedFileRemoval(host, lab.name, hookPath(lab)),
    host.list(hooksDirectory),
    readOwnershipXattr(host, hooksDirectory, 'directory'),
  ]);
  const isEmpty = marker !== undefined && hookFiles?.length === hook.length;
  return [...removed, ...hook, ...(isEmpty ? [$`rmdir ${hooksDirectory}`] : [])];
}

/** Reads the names of the running unmanaged domains that have a NIC on a bridge. */
type BridgeDomainReader = (bridge: string) => Promise<readonly string[]>;

import ipaddr from 'ipaddr.js';
import { isIpv4Address, cloudMetadataAddresses, privateIpRanges } from '../../../config/addresses.ts';
import type { Lab } from '../../../config/lab.ts';
import { type Change, command } from '../../../model/change.ts';
import type { Argv, HostReader } from '../../../model/host.ts';
import { readOrThrow } from '../../../util/run-or-throw.ts';

/*
 * All outbound traffic from a sandbox passes through its first host, so that host's routing table controls egress.
 * `prohibit` routes block address ranges (ip-route(8)). Routes to the lab's subnets and to individual servers are
 * more specific and therefore take precedence. IPv6 needs no routes, because slirp4netns does not forward it.
 */

/** The network between a sandbox and its machine (slirp4netns(1)). */
export const uplinkSubnet = '10.0.2.0/24';

/** The gateway provided by slirp4netns. */
const gateway = 'via 10.0.2.2 dev tap0';

/** Reads the routes that block and allow traffic, in ip(8) syntax, and whether the default route exists. */
export async function readSandboxRoutes(sandboxHost: HostReader) {
  const { stdout } = await readOrThrow(sandboxHost, ['ip', '-4', 'route', 'show']);
  const lines = stdout.split('\n').map((line) => line.trim());
  return {
    blocked: lines.filter((line) => /^prohibit [\d./]+( metric \d+)?$/.test(line)),
    allowed: lines.filter((line) => line.replace(/^[\d./]+ /, '') === gateway),
    hasDefault: lines.includes(`default ${gateway}`),
  };
}

/**
 * Returns the changes that replace the current routes with the desired ones. New routes are added first, so that no
 * range is temporarily unblocked.
 */
export function planRouteChanges(
  ip: Argv,
  current: readonly string[],
  desired: readonly string[],
  why: string,
): readonly Change[] {
  const input = [
    ...desired.filter((route) => !current.includes(route)).map((route) => `route replace ${route}\n`),
    ...current.filter((route) => !desired.includes(route)).map((route) => `route delete ${route}\n`),
  ].join('');
  return input === '' ? [] : [command([...ip, '-batch', '-'], { input, why })];
}

/** Returns whether an address or range is contained in any of `ranges`. */
export function isWithin(ranges: readonly string[], range: string): boolean {
  const parse = (text: string) => ipaddr.IPv4.parseCIDR(text.includes('/') ? text : `${text}/32`);
  const [address, prefix] = parse(range);
  return ranges.map(parse).some((outer) => outer[1] <= prefix && address.match(outer));
}

const listSubnets = ({ networks }: Lab) => networks.map(({ subnet }) => subnet);

/**
 * Returns the addresses and ranges that a sandbox must not reach. The machine's own addresses are always included,
 * because its services would see a guest's connection as local. The lab's subnets are excluded, because libvirt
 * refuses to create a network that already has a route.
 */
async function readBlockedRanges(machine: HostReader, lab: Lab): Promise<readonly string[]> {
  const { stdout } = await readOrThrow(machine, ['ip', '-4', '-o', 'address', 'show', 'scope', 'global']);
  const machineAddresses = [...stdout.matchAll(/ inet ([\d.]+)/g)].map(([, address = '']) => address);
  const lan = lab.networks.some((network) => network.lan) ? [] : privateIpRanges;
  return [...new Set([...cloudMetadataAddresses, ...lan, ...machineAddresses])].filter(
    (range) => !isWithin(listSubnets(lab), range),
  );
}

/** Returns the desired `prohibit` routes. Their high metric lets a route to a server on the machine itself win. */
export const resolveBlockedRoutes = async (machine: HostReader, lab: Lab): Promise<readonly string[]> =>
  (await readBlockedRanges(machine, lab)).map((range) => `prohibit ${range} metric 1000`);

/**
 * Resolves a name to IPv4 addresses on the machine, whose DNS servers the guests also use. Returns an empty list if
 * there is no response within 3 s.
 */
async function resolveAddresses(machine: HostReader, name: string): Promise<readonly string[]> {
  if (isIpv4Address(name)) return [name];
  const { stdout } = await machine.read(['timeout', '3', 'getent', 'ahostsv4', '--', name]);
  return stdout.split(/\s/).filter(isIpv4Address);
}

/**
 * Returns routes to any of the guests' DNS servers, mirror and proxy that are in a blocked range. On a corporate
 * network, even deb.debian.org may resolve to a private address. Cloud metadata servers, which hand out
 * credentials, always stay blocked.
 * @param current - the existing routes, which are kept if a name does not resolve so that the lab works offline
 */
export async function resolveAllowedRoutes(
  machine: HostReader,
  lab: Lab,
  current: readonly string[],
): Promise<readonly string[]> {
  const { mirror = 'http://deb.debian.org', proxy = '' } = lab.archive;
  const names = [mirror, proxy].flatMap((url) => (URL.canParse(url) ? new URL(url).hostname : []));
  const [blockedRanges, ...answers] = await Promise.all([
    readBlockedRanges(machine, lab),
    ...names.map((name) => resolveAddresses(machine, name)),
  ]);
  const routes = [...answers.flat(), ...lab.networks.flatMap(({ dns = [] }) => dns)]
    .filter(
      (server) =>
        isWithin(blockedRanges, server) && !isWithin([...cloudMetadataAddresses, ...listSubnets(lab)], server),
    )
    .map((server) => `${server} ${gateway}`);
  const hasUnresolvedName = answers.some((addresses) => addresses.length === 0);
  return [...new Set([...routes, ...(hasUnresolvedName ? current : [])])];
}

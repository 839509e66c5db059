import type { HostReader } from '../../model/host.ts';
import type { Guest, LabOnHost } from '../../config/lab.ts';
import { type Problem, createCommandFix, type Fix } from './check.ts';

/** Finds out why packets from the host to a guest are not routed via the bridge. Returns undefined if they are. */
export async function diagnoseRouteToGuest(host: HostReader, lab: LabOnHost, guest: Guest) {
  const { address } = guest;
  const [chosenRoute, matchingRoutes] = await Promise.all([
    host.read(['ip', 'route', 'get', address]),
    host.read(['ip', 'route', 'show', 'to', 'match', address]),
  ]);
  const problem = describeRouteProblem(lab, address, `${chosenRoute.stdout}${chosenRoute.stderr}`);
  if (problem === undefined) return undefined;
  const routes = matchingRoutes.stdout.split('\n').flatMap((line) => line.trim() || []);
  const observed = `${problem} (routes: ${routes.join('; ') || 'none'})`;
  // `ip route get` prints the table only if a policy routing rule selected one other than main.
  if (chosenRoute.stdout.includes(' table ') || !lab.host.addressOnBridge) {
    const fix = { message: 'find the offending rule or route', command: 'ip rule show; ip route show table all' };
    return { observed, cause: noRouteCause(lab, guest, observed, { ...fix, where: lab.host.name }) };
  }
  // A subnet route overrides less specific routes. Only a host route is sure to override the rest.
  const isBlocked = routes.some((route) => parsePrefixLength(route) >= lab.network.prefix);
  return {
    observed,
    cause: noRouteCause(lab, guest, observed, bridgeRouteFix(lab, isBlocked ? address : lab.network.subnet)),
  };
}

/** Parses the prefix length from a line of `ip route show`. */
const parsePrefixLength = (route: string) =>
  route.startsWith('default ') ? 0 : Number(/\/(\d+)/.exec(route)?.[1] ?? 32);

/**
 * Describes what is wrong with the route to an address, if anything.
 * @param output - the output of `ip route get`, which is an error for some route types: Invalid argument
 *   (blackhole), Permission denied (prohibit) …
 */
function describeRouteProblem(lab: LabOnHost, address: string, output: string): string | undefined {
  const error = /^RTNETLINK answers: (.*)$/m.exec(output)?.[1];
  if (error === 'Network is unreachable') return `${lab.host.name} has no route to ${address}`;
  if (error !== undefined) return `a route on ${lab.host.name} is blocking ${address}: ${error}`;
  const device = new RegExp(`^${RegExp.escape(address)} .*?dev (\\S+)`, 'm').exec(output)?.[1];
  // If the host's address is on a NIC attached to the bridge, any device may be correct.
  if (device === undefined || !lab.host.addressOnBridge || device === lab.network.bridge) return undefined;
  return `${lab.host.name} routes packets for ${address} via ${device} instead of ${lab.network.bridge}`;
}

/**
 * Creates a fix that adds a route via the bridge without removing the incorrect route.
 * @param to - the subnet if all existing routes to the guest are less specific; otherwise the guest's address,
 *   because a host route overrides all others
 */
function bridgeRouteFix({ host, network: { bridge } }: LabOnHost, to: string): Fix {
  const source = host.address === undefined ? [] : ['src', host.address];
  const argv = ['ip', 'route', 'replace', to, 'dev', bridge, ...source] as const;
  return createCommandFix('add a route via the bridge', host.name, argv);
}

export const noRouteCause = (
  lab: LabOnHost,
  { name }: Guest,
  problem: string,
  fix = bridgeRouteFix(lab, lab.network.subnet),
): Problem => ({
  name: 'no-route',
  message: `${problem}, so the fence daemon cannot connect back to ${name}`,
  fix,
});

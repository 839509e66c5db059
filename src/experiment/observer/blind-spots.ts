import { joinWithAnd } from '../../util/text.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import type { Violation } from '../history/violation.ts';
import { formatServiceEndpoint, type GuestNetworkFacts, type ServiceEndpoint, type WrapperUnit } from './endpoints.ts';
import { isBoundTo, type ListeningSocket } from './sockets.ts';

/* Finds the parts of a service that `lab` cannot observe, so that they are never silently left untested. */

/** Returns the command that produces the input for `parseWrapperUnit`. */
export const showWrapperArgv = (unit: string) =>
  ['systemctl', 'show', '--property=Type,SubState,ConsistsOf', unit] as const;

/** Returns undefined unless the unit is a wrapper (systemd.service(5), RemainAfterExit). */
export function parseWrapperUnit(unit: string, properties: string): WrapperUnit | undefined {
  if (!/^(SubState=exited|Type=oneshot)$/m.test(properties)) return undefined;
  return { unit, parts: /^ConsistsOf=(.+)$/m.exec(properties)?.[1]?.split(' ') ?? [] };
}

/** Matches the programs that listen on every guest, whatever the service. */
const infrastructurePattern = /^(sshd|corosync|pacemaker|pcsd|systemd|rpc|dhclient|chronyd)/;

const describeOwner = ({ port, units, program }: ListeningSocket) => `port ${port} belongs to ${units[0] ?? program}`;

function findWrapperBlindSpots(
  { id, units }: TopLevelResource,
  { wrappers, sockets }: GuestNetworkFacts,
): readonly Violation[] {
  return wrappers
    .filter(({ unit }) => units.includes(unit))
    .map(({ unit, parts }) => {
      const socket = sockets.find((candidate) => candidate.units.some((name) => parts.includes(name)));
      return {
        type: 'blind-spot',
        resource: id,
        detail: `${unit} stays active without a main process (RemainAfterExit), so its monitor cannot detect a crash`,
        hint: socket && `${describeOwner(socket)}; have the cluster manage that unit instead`,
      };
    });
}

/** Returns a warning for each server that listens on the network, but on none of the probed endpoints. */
export function findUnprobedServers(
  candidates: readonly ServiceEndpoint[],
  probed: readonly ServiceEndpoint[],
): readonly Violation[] {
  return candidates
    .filter(({ isLocal, server }) => !isLocal && !probed.some((other) => other.server === server))
    .map((endpoint) => {
      const place = formatServiceEndpoint(endpoint).replace(/^:/, 'port ');
      const detail = `${endpoint.server} is unreachable from the host at ${place}, so lab cannot test its availability`;
      return { type: 'blind-spot', resource: endpoint.resources[0], detail };
    });
}

/**
 * Returns a warning for each wrapper unit, and for each virtual IP whose availability cannot be tested.
 * @param addresses - the virtual IPs that the host can reach
 */
export function findBlindSpots(
  resources: readonly TopLevelResource[],
  guestFacts: readonly GuestNetworkFacts[],
  addresses: readonly { readonly resource: string; readonly address: string }[],
  endpoints: readonly ServiceEndpoint[],
): readonly Violation[] {
  return resources.flatMap((resource) => {
    const facts = guestFacts.find(({ active }) => active.includes(resource.id));
    if (!facts) return [];
    const warn = (reason: string, hint?: string): Violation => ({
      type: 'blind-spot',
      resource: resource.id,
      detail: `${reason}, so lab cannot test whether clients can reach the service`,
      hint,
    });
    const owned = addresses.filter((item) => item.resource === resource.id);
    const unserved = owned
      .filter(({ address }) => !endpoints.some((endpoint) => endpoint.address === address))
      .map(({ address }) => {
        const socket = facts.sockets.find(
          (item) => isBoundTo(item, address) && !infrastructurePattern.test(item.program),
        );
        const hint = socket && `${describeOwner(socket)}; group or colocate that server with ${resource.id}`;
        return warn(`no server associated with ${resource.id} listens on ${address}`, hint);
      });
    const virtualIps = resource.primitives.filter(({ kind }) => kind === 'virtual-ip').map(({ id }) => id);
    const isOffLink = virtualIps.length > 0 && owned.length === 0;
    const offLink = isOffLink ? [warn(`${joinWithAnd(virtualIps)} is not on one of the lab's IPv4 networks`)] : [];
    return [...findWrapperBlindSpots(resource, facts), ...unserved, ...offLink];
  });
}

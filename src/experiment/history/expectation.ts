import type { Violation } from './violation.ts';
import type { ResourceExpectation } from './cluster-state.ts';

/**
 * Checks a resource's placement against its expectation.
 * @param expectations - the expectations for all resources
 * @param getActiveGuests - returns the guests where a resource is active, as observed or predicted
 * @param excludedGuests - the guests that the resource must have left
 * @returns the violation, or undefined if the expectation is met
 */
export function findUnmetExpectation(
  { id, state, with: serverId }: ResourceExpectation,
  expectations: readonly ResourceExpectation[],
  getActiveGuests: (id: string) => readonly string[],
  excludedGuests: readonly string[],
): Violation | undefined {
  const guests = getActiveGuests(id);
  if (guests.length === 0) return { type: 'not-running', resource: id, state };
  const placement = { resource: id, state, nodes: guests };
  if (guests.every((guest) => excludedGuests.includes(guest))) return { type: 'not-moved', ...placement };
  const server = expectations.find((other) => other.id === serverId);
  const serverGuests = server ? getActiveGuests(server.id) : [];
  // A server that is not active anywhere violates its own expectation instead.
  if (!server || serverGuests.length === 0 || guests.every((guest) => serverGuests.includes(guest))) return undefined;
  return {
    type: 'not-colocated',
    ...placement,
    server: { resource: server.id, state: server.state, nodes: serverGuests },
  };
}

/** Returns the IDs of the server that a resource belongs to, then of that server's virtual IPs and filesystems. */
export function listServiceResourceIds(id: string, expectations: readonly ResourceExpectation[]): readonly string[] {
  const server = expectations.find((other) => other.id === id)?.with ?? id;
  return [server, ...expectations.flatMap((other) => (other.with === server ? other.id : []))];
}

import type { Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import { joinWithAnd } from '../../util/text.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';

/* Applies the user's overrides to the derived expectations, and formats them for display. */

/** @throws InvalidInputError if `cluster.expectations` refers to an unknown resource */
export function assertValidExpectations(
  { cluster: { expectations = {} } }: Lab,
  resources: readonly TopLevelResource[],
): void {
  const known = resources.map(({ id }) => id);
  const referenced = Object.entries(expectations).flatMap(([id, override]) => [
    id,
    ...(override.with === 'none' ? [] : [override.with ?? id]),
  ]);
  const unknown = referenced.find((id) => !known.includes(id));
  if (unknown !== undefined)
    throw invalidInput(
      'cluster.expectations in lab.yaml',
      `unknown resource "${unknown}"; available resources: ${known.join(', ')}`,
    );
}

/** Applies `cluster.expectations` from lab.yaml to a derived expectation. */
export function applyExpectationOverrides(
  derived: ResourceExpectation,
  { cluster: { expectations = {} } }: Lab,
): ResourceExpectation {
  const { with: server = derived.with, replicas } = new Map(Object.entries(expectations)).get(derived.id) ?? {};
  const replicaPorts = replicas === 'unconnected' ? undefined : derived.replicaPorts;
  return { ...derived, with: server === 'none' ? undefined : server, replicaPorts };
}

/**
 * Describes a service's expectation in one sentence.
 * @param endpoints - where the server must respond
 */
export function describeExpectation(
  server: ResourceExpectation,
  expectations: readonly ResourceExpectation[],
  endpoints: readonly string[],
): string {
  const addresses = expectations.flatMap(({ id, with: other }) => (other === server.id ? id : []));
  const parts = [
    `${server.id} ${server.state}${server.isSingle ? ' on one guest' : ''}`,
    addresses.length > 0 && `is colocated with ${joinWithAnd(addresses)}`,
    endpoints.length > 0 && `accepts connections on ${joinWithAnd(endpoints)}`,
    server.replicaPorts && 'is connected to every replica',
  ];
  return joinWithAnd(parts.filter((part) => typeof part === 'string'));
}

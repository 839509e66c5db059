import { createHash } from 'node:crypto';
import { assertDefined } from '../../util/assert-defined.ts';
import { faultsByName, getFaultByName } from './all.ts';
import { type Fault, isResourceFault } from './fault.ts';

/** The nodes and resources that random faults can target. */
export interface RandomFaultTargets {
  readonly nodes: readonly string[];
  /** The IDs of the user's resources and their primitives. */
  readonly resources: readonly { readonly id: string; readonly primitives: readonly { readonly id: string }[] }[];
  /** Returns the reason that a fault cannot be injected in this lab, if any. */
  readonly findSkipReason: (fault: Fault) => string | undefined;
}

/**
 * Maps the name of each `lab fault random` fault to the reason it is unavailable, or to undefined if it is usable.
 */
export function getRandomFaultAvailability({
  resources,
  findSkipReason,
}: RandomFaultTargets): ReadonlyMap<string, string | undefined> {
  const kinds = Object.entries(faultsByName).filter(([, fault]) => fault.randomArgs);
  const noResource = (fault: Fault) =>
    isResourceFault(fault) && resources.length === 0 ? 'no resources are running' : undefined;
  return new Map(kinds.map(([name, fault]) => [name, findSkipReason(fault) ?? noResource(fault)]));
}

/**
 * Picks fault number `n` (zero-based) of a run. A run consists of rounds, each containing every kind of fault once.
 * The first round only targets guests with an active resource; later rounds pick an arbitrary node a third of the
 * time.
 * @returns the arguments for `lab fault`, where `@web` stands for the guest running web at injection time
 */
export function pickRandomFault(
  targets: RandomFaultTargets,
  seed: number,
  n: number,
): readonly [string, string, ...string[]] {
  const random = (label: string) => createHash('sha256').update(`${seed} ${label}`).digest().readUInt32BE();
  const pick = <T>(items: readonly T[], label: string) => items[random(`${n} ${label}`) % items.length];
  const kinds = [...getRandomFaultAvailability(targets)].flatMap(([name, skipReason]) =>
    skipReason === undefined ? name : [],
  );
  const round = Math.floor(n / kinds.length);
  const order = kinds.toSorted((a, b) => random(`round ${round} ${a}`) - random(`round ${round} ${b}`));
  const name = assertDefined(order[n % order.length], 'a possible fault');
  const fault = getFaultByName(name);

  const resource = pick(targets.resources, 'resource');
  // The last primitive of a group is usually its server.
  const primitive = round === 0 ? resource?.primitives.at(-1) : pick(resource?.primitives ?? [], 'primitive');
  const targetsActiveGuest = round === 0 || random(`${n} aimed`) % 3 > 0;
  const guest =
    targetsActiveGuest && resource ? `@${resource.id}` : assertDefined(pick(targets.nodes, 'guest'), 'a node');
  const target = isResourceFault(fault) ? assertDefined(primitive, 'a primitive').id : guest;
  return [name, target, ...(fault.randomArgs ?? [])];
}

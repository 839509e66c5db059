import { getDrivers } from '../../drivers/index.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import { type HostCommand, buildTimedFaultCommands } from '../faults/commands.ts';
import type { FaultRequest } from '../faults/fault.ts';
import { type Guest, getGuestByName, type Lab } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import { type InvalidInputError, invalidInput } from '../../model/errors.ts';
import type { FenceTestObserver } from './fence-test-observer.ts';
import { getFaultByName } from '../faults/all.ts';
import type { Hint } from '../../model/hint.ts';

/** The first phase of a fence test: a fault and the expected reaction. The second phase recovers with `lab up`. */
export interface FenceScenario {
  /** The report name, such as `pause-frederick`. */
  readonly name: string;
  readonly title: string;
  /** Describes the fault and the expected reaction. */
  readonly message: string;
  /** Describes which guests will lose power. Undefined if no guest should be fenced. */
  readonly powersOff?: string;
  /** The guest that lab expects to be fenced. */
  readonly victim?: Guest;
  /** The guest from which the cluster is observed. It must stay up. */
  readonly survivor: Guest;
  /** Set if the cluster was configured manually. Recovery then only starts the guests and their cluster stack. */
  readonly isManualCluster?: boolean;
  /** The commands that inject the fault, as shown in a dry run. */
  readonly injectCommands: readonly (readonly [...command: HostCommand, input?: string])[];
  /**
   * Injects the fault and waits until the cluster has handled it.
   * @throws AnomalyError
   */
  readonly run: (observer: FenceTestObserver) => Promise<void>;
}

export const createFenceTestInputError = (message: string, hint: Hint): InvalidInputError =>
  invalidInput('lab fence-test', message, hint);

/**
 * Picks the victim and the survivor for a test that fences at most one guest.
 * @throws InvalidInputError if there is no second guest
 */
export function pickVictimAndSurvivor(lab: Lab, victimName = lab.guests[0]?.name): { victim: Guest; survivor: Guest } {
  const victim = getGuestByName(lab, victimName, 'node');
  const survivor = lab.guests.find((guest) => guest !== victim);
  if (survivor) return { victim, survivor };
  throw createFenceTestInputError('this test requires at least two nodes', 'add a guest to lab.yaml');
}

/** Describes the victim's fencing delay. Returns undefined if there is none, or if either guest may be fenced. */
export function describeFenceDelay(lab: NodesOnlyLab, { victim, powersOff }: FenceScenario): string | undefined {
  const { cluster, fencing } = getDrivers(lab);
  const [agent] = fencing.agents(lab);
  if (!victim || powersOff !== victim.name) return undefined;
  const seconds = cluster.fenceDelay?.(lab, agent, victim) ?? 0;
  if (seconds === 0) return undefined;
  return `${victim.name} has a deliberate fencing delay of ${seconds} s so that it survives a fence race`;
}

/** @throws InvalidInputError if the cluster stack does not support this test */
export function assertFenceTestSupported(lab: Lab, test: 'off' | 'partition', options: string): void {
  const reason = getClusterTestAdapter(lab).unsupportedFenceTests?.[test];
  if (reason)
    throw createFenceTestInputError(
      `${options} is not supported with ${lab.cluster.stack}; use --real GUEST or --crash GUEST instead`,
      reason,
    );
}

/** If the test is killed, the host clears the partition after this long. */
const maxPartitionSeconds = 1800;

/**
 * Builds the commands that partition two groups of guests, like `lab fault cut`.
 * @param groups - for example `molly,rei` and `frederick`; the second defaults to all other guests
 * @throws InvalidInputError
 */
export function buildPartitionCommands(
  lab: Lab,
  name: string,
  groups: readonly string[],
  options: FaultRequest['options'] = {},
) {
  const request: FaultRequest = { lab, id: name, args: groups, options };
  return buildTimedFaultCommands(
    request,
    getFaultByName('cut').buildCommands(request),
    maxPartitionSeconds,
    `lab fence-test: ${name}`,
  );
}

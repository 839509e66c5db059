import type { Lab } from '../../../config/lab.ts';
import {
  assertFenceTestSupported,
  createFenceTestInputError,
  buildPartitionCommands,
  type FenceScenario,
  pickVictimAndSurvivor,
} from '../fence-scenario.ts';
import { assertFenceOutcome } from '../fence-outcome.ts';

/**
 * Creates the `--partition` scenario: two guests can reach the host but not each other, and either may fence the
 * other.
 * @throws InvalidInputError
 */
export function createFenceRaceScenario(lab: Lab): FenceScenario {
  const { victim, survivor } = pickVictimAndSurvivor(lab);
  if (lab.guests.length !== 2)
    throw createFenceTestInputError('--partition requires exactly two nodes', 'for larger clusters, use --crash GUEST');
  assertFenceTestSupported(lab, 'partition', '--partition');
  const cut = buildPartitionCommands(lab, 'partition', [victim.name]);
  return {
    name: 'partition',
    title: 'Partition the cluster network',
    message: 'block traffic between the two nodes; one node must fence the other',
    powersOff: 'one of the guests',
    victim,
    survivor,
    injectCommands: cut.inject,
    run: (observer) => observer.withFault(cut, () => assertFenceOutcome(observer, lab.guests)),
  };
}

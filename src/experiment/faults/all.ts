import { invalidInput } from '../../model/errors.ts';
import type { Fault } from './fault.ts';
import { clusterFaults } from './cluster.ts';
import { powerFaults } from './power.ts';
import { networkFaults } from './network.ts';
import { diskFaults } from './disk.ts';
import { processFaults } from './process.ts';
import { fencingFaults } from './fencing.ts';

const faults = {
  ...clusterFaults,
  ...powerFaults,
  ...networkFaults,
  ...diskFaults,
  ...processFaults,
  ...fencingFaults,
};

/** All faults, keyed by their `lab fault` subcommand. */
export const faultsByName: Readonly<Record<keyof typeof faults, Fault>> = faults;

/**
 * Returns the named fault.
 * @throws InvalidInputError if there is no such fault
 */
export function getFaultByName(name: string): Fault {
  const fault = new Map(Object.entries(faultsByName)).get(name);
  if (fault) return fault;
  throw invalidInput('lab fault', `unknown fault "${name}"; available faults: ${Object.keys(faultsByName).join(', ')}`);
}

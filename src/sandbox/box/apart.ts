import type { Argv } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import apart from './apart.sh';
import type { BoxPaths } from './paths.ts';

/**
 * Starts a program that serves the boxes of a lab, in the background and in a unit of its own.
 * @param what ends the name of the unit
 * @param log the file for its output
 */
export const startedApart = ({ unit, state }: BoxPaths, what: 'network' | 'power', log: string, argv: Argv): Argv => [
  'setsid',
  '--fork',
  ...sh(apart, log, `${unit}-${what}`, `The ${what} of the box of lab in ${state}`, ...argv),
];

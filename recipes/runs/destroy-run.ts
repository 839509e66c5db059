import type { Lab } from '../../src/config/lab.ts';
import type { Chapter } from '../../src/model/step.ts';
import { sandboxDestroyed } from '../../src/sandbox/box/stop.ts';
import { destroy } from './destroy.ts';

/**
 * `lab destroy` on hosts of the user: removes each thing that has the mark of the lab.
 * @param silent the hosts that do not answer
 */
export const destroyRun = (lab: Lab, silent: Parameters<typeof destroy>[1]): readonly Chapter[] => [
  destroy(lab, silent),
];

/** `lab destroy` in a sandbox: removes the hosts, with everything in them. */
export const destroySandboxRun = (lab: Lab): readonly Chapter[] => [sandboxDestroyed(lab)];

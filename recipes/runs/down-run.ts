import type { Lab, LabHost } from '../../src/config/lab.ts';
import type { Chapter } from '../../src/model/step.ts';
import { boxesOf, type BoxPaths } from '../../src/sandbox/box/paths.ts';
import { boxesStopped, powerCut } from '../../src/sandbox/box/stop.ts';
import { step } from '../../src/steps/step.ts';
import { down, hostDown } from './down.ts';

/** `lab down`: stops the cluster, then the guests. @param withoutLogin the guests that do not let lab in */
export const downRun = (lab: Lab, withoutLogin: readonly string[]): readonly Chapter[] => [down(lab, withoutLogin)];

/** `lab down` if no host of the sandbox runs. */
export function sandboxIsOff({ machine }: BoxPaths): readonly Chapter[] {
  const placed = { id: 'down.off', title: 'The sandbox is off', on: machine.name, after: [] };
  return [{ id: 'down', title: 'Stop the guests', nodes: [step(placed, () => Promise.resolve([]))] }];
}

/**
 * `lab down --host`: moves the guests of one host to the others, and stops its cluster software.
 * Then switches it off, if lab made it.
 */
export function hostDownRun(lab: Lab, host: LabHost, isOff: boolean): readonly Chapter[] {
  const free = hostDown(host);
  const box = lab.machine && boxesOf(lab)[lab.hosts.indexOf(host)];
  if (!box) return [free];
  const placed = { id: 'sandbox.stop', title: `Switch ${host.name} off`, on: box.machine.name, after: free.nodes };
  const switched = step(placed, async ({ host: machine }) => ((await machine.stat(box.pid)) ? [powerCut(box)] : []));
  return [...(isOff ? [] : [free]), { id: 'sandbox', title: 'The sandbox', nodes: [switched] }];
}

/** `lab sandbox down`: stops the guests, then the hosts. @param guests the chapters that stop the guests */
export function sandboxDownRun(lab: Lab, guests: readonly Chapter[]): readonly Chapter[] {
  const off = { ...boxesStopped(lab), after: guests.flatMap(({ nodes }) => nodes) };
  return [...guests, { id: 'sandbox', title: 'Stop the sandbox', nodes: [off] }];
}

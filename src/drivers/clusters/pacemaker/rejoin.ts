import { unitState } from '../../../facts/unit-state.ts';
import type { Lab } from '../../../lab/lab.ts';
import { command, textOf } from '../../../model/change.ts';
import type { Reader } from '../../../model/host.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import { corosyncFiles } from './corosync-conf.ts';
import { crmMon } from './crm-mon.ts';

/**
 * Starts Pacemaker on the nodes that a running cluster misses, for example after a fencing. It writes no configuration, so it suits a cluster
 * that people made. A cluster that runs on no guest stays off.
 */
export function rejoined(slot: Slot, lab: Lab): Step {
  const title = 'Bring nodes back into a cluster that you made';
  return step({ ...slot, title }, async ({ on }) => {
    const names = lab.guests.map(({ name }) => name);
    const states = await Promise.all(names.map((name) => crmMon(on(name))));
    const missed = names.filter((name, n) => !states[n] && states.some((state) => state?.nodes.includes(name)));
    const areStopped = await Promise.all(missed.map((name) => isStopped(on(name))));
    const start = command(['systemctl', 'start', 'corosync', 'pacemaker']);
    return missed.filter((_, n) => areStopped[n]).map((name) => ({ ...start, on: name }));
  });
}

/** Whether the corosync.conf of a guest names it as a node. `pcs cluster destroy` removes the file, and Debian's own names only `node1`. */
export async function isConfiguredNode(guest: Reader): Promise<boolean> {
  const text = textOf(await guest.readFile(corosyncFiles.conf)) ?? '';
  return [...text.matchAll(/^[ \t]*(?:name|ring0_addr):[ \t]*(\S+)/gm)].some(([, name]) => name === guest.name);
}

async function isStopped(guest: Reader): Promise<boolean> {
  const [isNode, { isOff }] = await Promise.all([isConfiguredNode(guest), unitState(guest, 'pacemaker')]);
  return isNode && isOff;
}

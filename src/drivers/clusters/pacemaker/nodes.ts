import { isDeepStrictEqual } from 'node:util';
import type { Lab } from '../../../lab/lab.ts';
import { command } from '../../../model/change.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import { nodeNamesIn, readCib } from './cib.ts';

/**
 * Makes a running corosync read its new list of nodes. `corosync-cfgtool -R` reloads corosync.conf on all members
 * (corosync 3.1). So usually only the step on the first node has something to do.
 */
export function nodesTold(slot: Slot, lab: Lab): Step {
  const wanted = new Set(lab.guests.map(({ name }) => name));
  const title = `Update the list of nodes in ${slot.on}’s corosync`;
  const settle = { timeoutMs: 30_000, hint: `look at: lab ssh ${slot.on} -- journalctl -u corosync` };
  return step({ ...slot, title, settle }, async ({ host }) => {
    // The command prints lines such as `nodelist.node.0.name (str) = molly`. It fails if corosync is off. corosync then
    // reads the list when it starts.
    const { code, stdout } = await host.read(['corosync-cmapctl', 'nodelist.node.']);
    const running = new Set([...stdout.matchAll(/\.name \(str\) = (.*)$/gm)].map(([, name]) => name));
    return code !== 0 || isDeepStrictEqual(running, wanted) ? [] : [command(['corosync-cfgtool', '-R'])];
  });
}

/** Removes nodes that are no longer in lab.yaml. Pacemaker keeps a node in its configuration until crm_node(8) removes it. */
export function formerForgotten(slot: Slot, lab: Lab): Step {
  const settle = { timeoutMs: 30_000, hint: `look at: lab ssh ${slot.on} -- cibadmin -Q` };
  const title = 'Remove former guests from the cluster';
  const remove = (node: string) => command(['crm_node', '--force', '--remove', node]);
  const foreseen = lab.leaving.filter((guest) => guest.cluster).map(({ name }) => remove(name));
  return step({ ...slot, title, settle, foreseen }, async ({ host }) => {
    const former = nodeNamesIn(await readCib(host)).filter((node) => !lab.guests.some(({ name }) => name === node));
    return former.map(remove);
  });
}

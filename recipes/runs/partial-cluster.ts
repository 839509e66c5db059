import { waitForNodesOnline } from '../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { ensureClusterUnitStarted } from '../../src/drivers/clusters/pacemaker/cluster/services.ts';
import {
  waitForAbsentNodesFenced,
  ensureWaitForAllCancelled,
} from '../../src/drivers/clusters/pacemaker/cluster/partial-start.ts';
import { waitForSharedDiskMounted } from '../../src/drivers/clusters/pacemaker/cluster/storage.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { invalidInput } from '../../src/model/errors.ts';
import { $, command } from '../../src/model/change.ts';
import type { Chapter, Step, Task } from '../../src/model/step.ts';
import { getPrimaryGuest, type Guest, type Lab } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { task } from '../../src/steps/task.ts';
import { addLibvirtBootSteps, addXlBootSteps } from '../pacemaker/6-boot.ts';

/**
 * Starts an existing lab's cluster without the named guests, for example because one fails to boot. They are
 * powered off first so that they cannot write to the shared disk. The next `lab up` brings them back.
 * @throws InvalidInputError if a guest is unknown, no node would remain, or the stack is not Pacemaker
 */
export function partialClusterChapter(after: readonly Step[], lab: Lab, names: readonly string[]): Chapter {
  const absent = lab.guests.filter(({ name }) => names.includes(name));
  const present = lab.guests.filter(({ name }) => !names.includes(name));
  const nodes = present.filter((guest) => guest.cluster);
  const unknown = names.find((name) => !lab.guests.some((guest) => guest.name === name));
  const invalidOption = (message: string) => invalidInput('--without', message);
  if (unknown !== undefined)
    throw invalidOption(
      `unknown guest "${unknown}"; available guests: ${lab.guests.map(({ name }) => name).join(', ')}`,
    );
  const [anyNode] = nodes;
  if (!anyNode) throw invalidOption('cannot exclude all cluster nodes; at least one must remain');
  if (lab.cluster.stack !== 'pacemaker')
    throw invalidOption(`this option requires Pacemaker, but cluster.stack is "${lab.cluster.stack}"`);
  const { name: first } = nodes.find(({ name }) => name === getPrimaryGuest(filterLabToNodes(lab)).name) ?? anyNode;

  return chapter('without', `Cluster without ${names.join(', ')}`, (lines) => {
    const { on, onEach, forEach } = lines;
    forEach(absent, (guest) => on(guest.host).step('off', ensurePoweredOff(lab, guest)));
    const addBootSteps = lab.toolstack === 'xl' ? addXlBootSteps : addLibvirtBootSteps;
    addBootSteps(lines, lab, present);

    onEach(nodes).step('corosync', ({ name }) => ensureClusterUnitStarted(name, $`systemctl start corosync`));
    on(first).step('quorum', ensureWaitForAllCancelled());
    onEach(nodes).step('pacemaker', ({ name }) => ensureClusterUnitStarted(name, $`systemctl start pacemaker`));
    on(first).step('online', waitForNodesOnline(first, nodes));

    // Wait for fencing to finish. Otherwise a guest started by the next `lab up` could be fenced right after
    // joining.
    on(first).step('fenced', waitForAbsentNodesFenced(nodes));
    if (lab.storage) on(first).step('mounted', waitForSharedDiskMounted(first, lab, nodes));
  })(after);
}

function ensurePoweredOff(lab: Lab, guest: Guest): Task {
  const { hypervisor } = getDrivers(lab);
  return task({ title: `Power off ${guest.name}` }, async (readers) => {
    if (!(await hypervisor.isRunning(readers, guest))) return [];
    return [command(hypervisor.argv('destroy', guest), { destroys: `any unsaved state in ${guest.name}` })];
  });
}

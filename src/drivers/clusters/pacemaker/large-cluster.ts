import { firstGuest, type Lab } from '../../../config/lab.ts';
import { largeAbove } from '../../../config/nodes.ts';
import { command, textOf } from '../../../model/change.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { GroupSteps } from '../cluster-steps.ts';
import { cibFile, property, readCib, valuesIn } from './cib.ts';
import { allOnline } from './crm-mon.ts';

export const isLarge = ({ guests }: Lab): boolean => guests.length > largeAbove;

/**
 * Values of dc-deadtime: how long a node looks for a controller before it begins an election. `cibFile` has `small`.
 * A large cluster gets `large`.
 */
export const deadtime = { small: '250ms', large: ({ guests }: Lab) => `${guests.length}s` };

/**
 * How a large cluster starts: first the controller, then the other nodes in groups. An election among 32 nodes takes a
 * minute on two cores. All nodes get a longer dc-deadtime, because a busy controller may need more than 10 s to answer
 * a new node.
 */
export const groupSteps = (lab: Lab): GroupSteps => ({
  controller: (slot) => ({ ...allOnline(slot, [firstGuest(lab)]), title: 'Wait for a controller' }),
  deadtime: { inCluster: (slot) => deadtimeInCluster(slot, lab), onNewNode: (slot) => deadtimeInFile(slot, lab) },
  // With larger groups on two cores, corosync may lose its token, and the cluster does not come up.
  firstSize: 16,
  furtherSize: 4,
  online: (count) => (slot) => ({
    ...allOnline(slot, lab.guests.slice(0, count)),
    title: `Wait for ${count} nodes to be online`,
  }),
});

function deadtimeInCluster(slot: Slot, lab: Lab): Step {
  const update = command(['crm_attribute', '--name', 'dc-deadtime', '--update', deadtime.large(lab)]);
  return step({ ...slot, title: `Set dc-deadtime on ${slot.on}`, foreseen: [update] }, async ({ host }) =>
    property(valuesIn(await readCib(host)), 'dc-deadtime') === deadtime.small ? [update] : [],
  );
}

/** A new node uses its own file until it has joined. Pacemaker writes the file anew when it starts. */
function deadtimeInFile(slot: Slot, lab: Lab): Step {
  const update = command(['sed', '-i', `s/"${deadtime.small}"/"${deadtime.large(lab)}"/`, cibFile.path]);
  return step({ ...slot, title: `Set dc-deadtime on ${slot.on}`, foreseen: [update] }, async ({ host }) =>
    textOf(await host.readFile(cibFile.path))?.trim() === cibFile.text ? [update] : [],
  );
}

import { firstGuest, type Lab } from '../../../config/lab.ts';
import { largeAbove } from '../../../config/nodes.ts';
import { command, textOf } from '../../../model/change.ts';
import type { Step } from '../../../model/step.ts';
import { type Slot, step } from '../../../steps/step.ts';
import type { GroupSteps } from '../cluster-steps.ts';
import { cibFile, property, readCib, valuesIn } from './cib.ts';
import { allOnline } from './crm-mon.ts';

export const isLarge = ({ guests }: Lab): boolean => guests.length > largeAbove;

/** The dc-deadtime of `cibFile`: how long a node waits for the controller before it begins an election. */
export const shortDeadtime = '250ms';

/**
 * The dc-deadtime of a lab whose controller cannot answer within `shortDeadtime`. Its nodes would then elect for ever.
 * Any machine may be slow or emulated. Machines get the usual token of their host, which says how long they may pause.
 * @returns undefined if the short time is enough
 */
export function longDeadtime(lab: Lab): string | undefined {
  const { sharesKernel, token } = lab.firstHost;
  const seconds = Math.max(isLarge(lab) ? lab.guests.length : 0, sharesKernel ? 0 : Math.ceil(token / 1000));
  return seconds > 0 ? `${seconds}s` : undefined;
}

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
  const update = command(['crm_attribute', '--name', 'dc-deadtime', '--update', longDeadtime(lab) ?? shortDeadtime]);
  return step({ ...slot, title: `Set dc-deadtime on ${slot.on}`, foreseen: [update] }, async ({ host }) =>
    property(valuesIn(await readCib(host)), 'dc-deadtime') === shortDeadtime ? [update] : [],
  );
}

/** A new node uses its own file until it has joined. Pacemaker writes the file anew when it starts. */
export function deadtimeInFile(slot: Slot, lab: Lab): Step {
  const update = command(['sed', '-i', `s/"${shortDeadtime}"/"${longDeadtime(lab) ?? shortDeadtime}"/`, cibFile.path]);
  return step({ ...slot, title: `Set dc-deadtime on ${slot.on}`, foreseen: [update] }, async ({ host }) =>
    textOf(await host.readFile(cibFile.path))?.trim() === cibFile.text ? [update] : [],
  );
}

import type { Lab } from '../../src/config/lab.ts';
import type { Snapshots } from '../../src/model/snapshots.ts';
import type { Chapter, Node, Step } from '../../src/model/step.ts';
import { clocksSet } from './clocks.ts';
import { copiesMounts } from './mounts.ts';

/** A step, and then the clocks that stood still meanwhile. Guests that boot read the right time themselves. */
const withClocks = (lab: Lab, { boots }: Snapshots, step: Step) => [step, ...(boots ? [] : clocksSet(lab, step))];

/** `lab snapshot save` */
export const saveRun = (lab: Lab, snapshots: Snapshots, name: string): readonly Chapter[] => [
  { id: 'snapshot', title: 'Save the lab', nodes: withClocks(lab, snapshots, snapshots.save(name)) },
];

/** `lab snapshot delete` */
export const deleteRun = (snapshots: Snapshots, name: string): readonly Chapter[] => [
  { id: 'snapshot', title: 'Delete a snapshot', nodes: [snapshots.remove(name)] },
];

/** `lab snapshot restore`. If the snapshot has no memory, `bootRun` follows. */
export const restoreRun = (lab: Lab, snapshots: Snapshots, name: string): readonly Chapter[] => [
  { id: 'snapshot', title: 'Go back', nodes: withClocks(lab, snapshots, snapshots.restore(name)) },
];

/** The steps that a restore leaves out, because the guests must be as they were saved, whatever lab.yaml says now. */
const comparesWithLabFile = /^(6\.define-|6\.verify-|6\.setup-|9\.nodes-|9\.former$|resources\.applied$)/;

/**
 * Boots restored guests (chapter 6), and starts the cluster (7 and 9).
 * @param chapters those of `lab up`
 * @param withResources whether to copy the mounted directories, to wait for the user's resources or service, and
 * to clear their failures
 */
export const bootRun = (chapters: readonly Chapter[], withResources = true): readonly Chapter[] =>
  chapters
    .filter(({ id }) => ['6', '7', '9'].includes(id) || (id === 'resources' && withResources))
    .map((chapter) => {
      const isOfUser = ({ id }: Node) => id === '9.healthy' || copiesMounts({ id });
      const isWanted = (node: Node) => !comparesWithLabFile.test(node.id) && (withResources || !isOfUser(node));
      return { ...chapter, nodes: chapter.nodes.filter(isWanted) };
    });

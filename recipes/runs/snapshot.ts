import type { Lab } from '../../src/config/lab.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { endFaults } from '../../src/faults/begun.ts';
import { command } from '../../src/model/change.ts';
import type { Snapshots } from '../../src/model/snapshots.ts';
import type { Chapter, Node, Readers, Step } from '../../src/model/step.ts';
import { placesOn, step } from '../../src/steps/step.ts';
import { endOfFaults } from '../ids.ts';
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

/**
 * `lab snapshot restore`. If the snapshot has no memory, `bootRun` follows.
 * The faults end first, because they live on the host, and a snapshot has only the guests.
 */
export function restoreRun(lab: Lab, snapshots: Snapshots, name: string): readonly Chapter[] {
  const restore = snapshots.restore(name);
  const ended = endFaults({ id: endOfFaults, on: restore.on, after: [] }, lab);
  const nodes = [ended, ...withClocks(lab, snapshots, { ...restore, after: [ended] })];
  return [{ id: 'snapshot', title: 'Go back', nodes }];
}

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

/**
 * Sets the clocks that stopped during a snapshot:
 * those of the running guests, and that of the host if it was stopped too.
 */
function clocksSet(lab: Lab, snapshot: Step): readonly Step[] {
  // A step `provides` the hosts that it starts again.
  const isHostStopped = [snapshot.provides].flat().includes(lab.firstHost.name);
  const host = isHostStopped ? [clockSet(lab.firstHost.name, [snapshot], async () => true)] : [];
  const guests = lab.guests.map((guest) =>
    clockSet(guest.name, [snapshot, ...host], (readers) => driversFor(lab).hypervisor.isRunning(readers, guest)),
  );
  return [...host, ...guests];
}

/**
 * Sets the clock from the hardware clock, which QEMU keeps right.
 * The time that lab sends ($0) is up to a minute old, because a busy guest needs that long for a login.
 * Only Xen guests use it, because they have no hardware clock.
 */
const setClock = 'date -u -s "@$(cat /sys/class/rtc/rtc0/since_epoch || echo "$0")"';

function clockSet(on: string, after: readonly Node[], isRunning: (readers: Readers) => Promise<boolean>): Step {
  const placed = placesOn('snapshot', on)(`clock-${on}`, `Set the clock of ${on}`, after);
  // With `once`, lab does not check the clock afterwards, because a busy guest needs a minute for each login.
  return step({ ...placed, once: true }, async (readers) => {
    if (!(await isRunning(readers))) return [];
    const now = String(Math.round(Date.now() / 1000));
    return [command(['sh', '-c', setClock, now], { why: 'set the clock with date(1)' })];
  });
}

import { unitState } from '../../../facts/unit-state.ts';
import type { Lab } from '../../../config/lab.ts';
import type { Step } from '../../../model/step.ts';
import { awaited, type Slot } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import type { StartSteps } from '../cluster-steps.ts';
import { journalsFor } from '../gfs2.ts';
import { allOnline } from './crm-mon.ts';
import { fencerKnows } from './fencer.ts';
import { fencingConfigured, fencingStarted } from './fencing-steps.ts';
import { firstCib } from './first-cib.ts';
import { deadtimeInFile, groupSteps, isLarge, longDeadtime } from './large-cluster.ts';
import { formerForgotten, nodesTold } from './nodes.ts';
import { makeSbdDisk, sbdWatches } from './quorum-disk.ts';
import { missingQuorum } from './quorum.ts';
import { unitStarted } from './services.ts';

/** How corosync and Pacemaker start. */
export function startSteps(lab: Lab, agents: readonly FenceAgent[]): StartSteps {
  const { storage } = lab;
  const { tieBreaker } = lab.cluster;
  // Containers start within seconds, so each second that lab saves counts.
  const isQuick = lab.firstHost.sharesKernel && !isLarge(lab);
  return {
    nodeList: (slot) => nodesTold(slot, lab),
    journals: storage && ((slot) => journalsFor(slot, lab, storage, 'skip')),
    quorumDisk: tieBreaker && ((slot) => makeSbdDisk(slot, lab, tieBreaker)),
    firstConfiguration: firstConfiguration(lab, agents),
    membership: unitStarted('corosync'),
    quorum: { name: 'quorate', how: (slot) => (isQuick ? quorateIfRunning : quorate)(slot, lab) },
    watchdog: tieBreaker && { name: 'sbd-watches', how: (slot) => sbdWatches(slot, tieBreaker) },
    manager: unitStarted('pacemaker'),
    inGroups: isLarge(lab) ? groupSteps(lab) : undefined,
    online: (slot) => allOnline(slot, lab.guests),
    fencer: fencerKnows,
    formerNodes: (slot) => formerForgotten(slot, lab),
    fencing: (slot) => fencingConfigured(slot, lab, agents),
    fencingStarted: (slot) => fencingStarted(slot, lab, agents),
  };
}

/** What a new node gets before its first start. A large cluster gets it later, while it starts in groups. */
function firstConfiguration(lab: Lab, agents: readonly FenceAgent[]): StartSteps['firstConfiguration'] {
  if (isLarge(lab)) return undefined;
  if (longDeadtime(lab)) return (slot) => deadtimeInFile(slot, lab);
  return lab.firstHost.sharesKernel ? (slot) => firstCib(slot, lab, agents) : undefined;
}

const quorumSettles = ({ on }: Slot) => ({
  timeoutMs: 90_000,
  hint: `look at: lab ssh ${on} -- corosync-quorumtool -s`,
});

const quorate = (slot: Slot, lab: Lab): Step =>
  awaited({ ...slot, title: 'Wait for quorum' }, quorumSettles(slot), (readers) => missingQuorum(readers, lab));

/**
 * Does not wait if all nodes start together: a few containers find each other within 3 s, and Pacemaker needs 4 s until
 * it decides anything. A node that joins a running cluster must be a member first, or it would elect itself.
 */
function quorateIfRunning(slot: Slot, lab: Lab): Step {
  const title = 'Wait for quorum, if Pacemaker runs already';
  return awaited({ ...slot, title }, quorumSettles(slot), async (readers) => {
    const [missing, ...units] = await Promise.all([
      missingQuorum(readers, lab),
      ...lab.guests.map(({ name }) => unitState(readers.on(name), 'pacemaker')),
    ]);
    return units.every(({ isOff }) => isOff) ? undefined : missing;
  });
}

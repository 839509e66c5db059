import type { Lab } from '../../../lab/lab.ts';
import type { Step } from '../../../model/step.ts';
import { awaited, type Slot } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import type { StartSteps } from '../cluster-steps.ts';
import { journalsFor } from '../gfs2.ts';
import { allOnline } from './crm-mon.ts';
import { fencerKnows } from './fencer.ts';
import { fencingConfigured, fencingStarted } from './fencing-steps.ts';
import { firstCib } from './first-cib.ts';
import { groupSteps, isLarge } from './large-cluster.ts';
import { formerForgotten, nodesTold } from './nodes.ts';
import { makeSbdDisk, sbdWatches } from './quorum-disk.ts';
import { missingQuorum } from './quorum.ts';
import { unitStarted } from './services.ts';

/** How corosync and Pacemaker start. */
export function startSteps(lab: Lab, agents: readonly FenceAgent[]): StartSteps {
  const { storage } = lab;
  const { tieBreaker } = lab.cluster;
  // A few containers find each other within 3 s, and Pacemaker needs 4 s until it decides anything.
  const isQuick = lab.firstHost.sharesKernel && !isLarge(lab);
  return {
    nodeList: (slot) => nodesTold(slot, lab),
    journals: storage && ((slot) => journalsFor(slot, lab, storage, 'skip')),
    quorumDisk: tieBreaker && ((slot) => makeSbdDisk(slot, lab, tieBreaker)),
    membership: unitStarted('corosync'),
    quorum: { name: 'quorate', how: (slot) => quorate(slot, lab) },
    watchdog: tieBreaker && { name: 'sbd-watches', how: (slot) => sbdWatches(slot, tieBreaker) },
    manager: unitStarted('pacemaker'),
    quickStart: isQuick ? (slot) => firstCib(slot, lab, agents) : undefined,
    inGroups: isLarge(lab) ? groupSteps(lab) : undefined,
    online: (slot) => allOnline(slot, lab.guests),
    fencer: fencerKnows,
    formerNodes: (slot) => formerForgotten(slot, lab),
    fencing: (slot) => fencingConfigured(slot, lab, agents),
    fencingStarted: (slot) => fencingStarted(slot, lab, agents),
  };
}

function quorate(slot: Slot, lab: Lab): Step {
  const settle = { timeoutMs: 90_000, hint: `look at: lab ssh ${slot.on} -- corosync-quorumtool -s` };
  return awaited({ ...slot, title: 'Wait for quorum' }, settle, (readers) => missingQuorum(readers, lab));
}

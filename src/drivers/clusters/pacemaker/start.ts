import type { Lab } from '../../../lab/lab.ts';
import { type Change, wait } from '../../../model/change.ts';
import type { Reader } from '../../../model/host.ts';
import type { Step } from '../../../model/step.ts';
import { awaited, type Slot, step } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import type { StartSteps } from '../cluster-steps.ts';
import { journalsFor } from '../gfs2.ts';
import { apply, readCib } from './cib.ts';
import { allOnline, crmMon, startedAgain } from './crm-mon.ts';
import { fencerKnows } from './fencer.ts';
import { stoppedFencing } from './fencing-checks.ts';
import { groupSteps, isLarge } from './large-cluster.ts';
import { formerForgotten, nodesTold } from './nodes.ts';
import { makeSbdDisk, sbdWatches } from './quorum-disk.ts';
import { missingQuorum } from './quorum.ts';
import { unitStarted } from './services.ts';
import { wantedFencing } from './wanted-resources.ts';

/** How corosync and Pacemaker start. */
export function startSteps(lab: Lab, agents: readonly FenceAgent[]): StartSteps {
  const { storage } = lab;
  const { tieBreaker } = lab.cluster;
  return {
    nodeList: (slot) => nodesTold(slot, lab),
    journals: storage && ((slot) => journalsFor(slot, lab, storage, 'skip')),
    quorumDisk: tieBreaker && ((slot) => makeSbdDisk(slot, lab, tieBreaker)),
    membership: unitStarted('corosync'),
    quorum: { name: 'quorate', how: (slot) => quorate(slot, lab) },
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

function quorate(slot: Slot, lab: Lab): Step {
  const settle = { timeoutMs: 90_000, hint: `look at: lab ssh ${slot.on} -- corosync-quorumtool -s` };
  return awaited({ ...slot, title: 'Wait for quorum' }, settle, (readers) => missingQuorum(readers, lab));
}

function fencingConfigured(slot: Slot, lab: Lab, agents: readonly FenceAgent[]): Step {
  const foreseen = apply('fencing', wantedFencing(lab, agents));
  return step({ ...slot, title: 'Configure a fencing resource per guest', foreseen }, async ({ host }) => {
    const cib = await readCib(host);
    return apply('fencing', wantedFencing(lab, agents, cib), cib);
  });
}

function fencingStarted(slot: Slot, lab: Lab, agents: readonly FenceAgent[]): Step {
  // On a busy machine, fence agents written in Python may start too slowly for Pacemaker, which then gives up. So lab
  // starts their resources again.
  const settle = { timeoutMs: 180_000, repeats: 3, hint: `look at: lab ssh ${slot.on} -- crm_mon -1` };
  const title = 'Wait for the fencing resources to start';
  return step({ ...slot, title, settle }, ({ host }) => missingFencing(host, lab, agents));
}

/** Checks that each fencing resource runs. @returns the changes that start the missing ones */
async function missingFencing(host: Reader, lab: Lab, agents: readonly FenceAgent[]): Promise<readonly Change[]> {
  if (lab.guests.length === 1) return [];
  const [state, registered] = await Promise.all([crmMon(host), host.read(['stonith_admin', '-L'])]);
  const stopped = stoppedFencing(lab, agents, state);
  if (stopped.length > 0) return startedAgain(state, stopped, `not started: ${stopped.join(', ')}`);
  // `stonith_admin -L` lists the devices that the fencer of this node may use.
  return registered.stdout.includes('fence-') ? [] : [wait('stonith_admin -L lists no device')];
}

import type { Lab } from '../../src/config/lab.ts';
import { isDomainAlive } from '../../src/drivers/hypervisors/hypervisor-driver.ts';
import { libvirtClient } from '../../src/drivers/hypervisors/libvirt/connection.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { command } from '../../src/model/change.ts';
import type { SnapshotDriver } from '../../src/model/snapshots.ts';
import type { Chapter, HostReaders, Task } from '../../src/model/step.ts';
import { chapter, type RecipeBuilder } from '../../src/steps/chapter.ts';
import { ensureFaultsCleared } from '../../src/steps/active-faults.ts';
import { ensureSnapshotLayoutRecorded, ensureSnapshotLayoutRemoved } from '../../src/steps/snapshot-layout.ts';
import { task } from '../../src/steps/task.ts';
import { createNodeStepAdder } from '../guests/node-steps.ts';
import { addReplicaStopSteps, addResourceStopSteps } from '../pacemaker/stop-cluster.ts';

/** Whether snapshots include the guests' host. A sandboxed dom0 is itself a libvirt guest. */
export const coversHost = (lab: Lab, snapshots: SnapshotDriver): boolean => snapshots.on !== lab.firstHost.name;

/**
 * Implements `lab snapshot save`.
 * @param unfinished - the snapshot whose save left the guests suspended, if any
 */
export const saveSnapshotChapter = (lab: Lab, snapshots: SnapshotDriver, name: string, unfinished?: string): Chapter =>
  chapter('snapshot', 'Save a snapshot', (lines) => {
    if (unfinished !== undefined) lines.on(snapshots.on).step('resume', snapshots.resume(unfinished));
    if (!coversHost(lab, snapshots)) lines.on(snapshots.on).step('layout', ensureSnapshotLayoutRecorded(lab, name));
    lines.on(snapshots.on).step('save', snapshots.save(name));
    addClockSyncSteps(lines, lab, snapshots);
  })([]);

/** Stops the cluster's resources for a disk-only snapshot. Follow the save with `selectRestartChapters`. */
export const cleanShutdownChapter = (lab: Lab): Chapter =>
  chapter('shutdown', 'Stop the resources for the snapshot', (lines) => {
    const addNodeStep = createNodeStepAdder(lines, lab, lab.guests);
    addReplicaStopSteps(addNodeStep);
    addResourceStopSteps(addNodeStep);
  })([]);

/** Ends an unfinished save before `lab up`, which then boots any guest that could not be resumed. */
export const finishSaveChapter = (lab: Lab, snapshots: SnapshotDriver, name: string): Chapter =>
  chapter('snapshot', 'Recover from an interrupted snapshot', (lines) => {
    lines.on(snapshots.on).step('resume', snapshots.resume(name, { mayDiscardMemory: true }));
    addClockSyncSteps(lines, lab, snapshots);
  })([]);

/** Implements `lab snapshot delete`. */
export const deleteSnapshotChapter = (lab: Lab, snapshots: SnapshotDriver, name: string): Chapter =>
  chapter('snapshot', 'Delete a snapshot', ({ on }) => {
    on(snapshots.on).step('delete', snapshots.remove(name));
    if (!coversHost(lab, snapshots)) on(snapshots.on).step('layout', ensureSnapshotLayoutRemoved(lab, name));
  })([]);

/**
 * Implements `lab snapshot restore`. For a disk-only snapshot, follow it with `selectRestartChapters`.
 * Faults are cleared first because they live on the host, which the snapshot does not cover.
 */
export const restoreSnapshotChapter = (lab: Lab, snapshots: SnapshotDriver, name: string): Chapter =>
  chapter('snapshot', 'Restore a snapshot', (lines) => {
    lines.on(snapshots.on).step('faults', ensureFaultsCleared(lab));
    lines.on(snapshots.on).step('restore', snapshots.restore(name));
    addClockSyncSteps(lines, lab, snapshots);
  })([]);

/**
 * Resets the clocks that were paused for a snapshot: on running guests, and on the host if it was paused too.
 * Guests that boot pick up the correct time themselves.
 */
function addClockSyncSteps({ onEach }: RecipeBuilder, lab: Lab, snapshots: SnapshotDriver): void {
  if (snapshots.boots) return;
  const { isRunning } = getDrivers(lab).hypervisor;
  const isHostNested = coversHost(lab, snapshots);
  const isHostRunning = async ({ on }: HostReaders) =>
    !isHostNested || isDomainAlive((await libvirtClient.readStates(on(snapshots.on))).get(lab.firstHost.name));
  if (isHostNested) onEach([lab.firstHost]).step('clock', ({ name }) => ensureClockSet(name, isHostRunning));
  onEach(lab.guests).step('clock', (guest) =>
    ensureClockSet(guest.name, async (readers) => (await isHostRunning(readers)) && isRunning(readers, guest)),
  );
}

/**
 * Sets the system time from the hardware clock, which QEMU keeps accurate. Xen guests have none, so they fall back
 * to the time passed in $0, which can be a minute old because logging in to a busy guest takes that long.
 */
const setClockScript = 'date -u -s "@$(cat /sys/class/rtc/rtc0/since_epoch || echo "$0")"';

function ensureClockSet(on: string, isRunning: (readers: HostReaders) => Promise<boolean>): Task {
  // `once` skips the follow-up check, since each login to a busy guest can take a minute.
  return task({ title: `Set the clock on ${on}`, once: true }, async (readers) => {
    if (!(await isRunning(readers))) return [];
    const now = String(Math.round(Date.now() / 1000));
    return [command(['sh', '-c', setClockScript, now], { why: 'set the clock with date(1)' })];
  });
}

import { canSnapshot, restoreWithoutPrompt, getSnapshotDriver } from '../../api/snapshot.ts';
import { startClusterNodes, HistoryRecorder } from './history-recorder.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { summarizeHistory } from '../report/wording/findings.ts';
import {
  SavedState,
  type SavedStatePurpose,
  throwUnhealthyAfterRestore,
  UnhealthyAfterRestoreError,
} from './saved-state.ts';
import { type LabContext, toQuietContext } from '../../labs/context.ts';

/** After Ctrl-C, how long to wait for the restored cluster. It finishes starting without `lab`. */
const interruptedWaitMs = 15_000;

/** The upper limit on how long a cluster must stay healthy after a snapshot before it counts as recovered. */
const maxSteadyAfterPauseMs = 15_000;

/** Checks whether the lab can be snapshotted and restored without prompting. */
export const canCreateCheckpoint = (context: LabContext): boolean => context.lab.ownsHosts && canSnapshot(context);

/**
 * Snapshots a sandbox in its current state, including any manual changes.
 * @param purpose - the prefix for the snapshot's name
 * @param isHealthy - false if the cluster is already unhealthy, and so will be after a restore too
 * @returns undefined if the lab is not in a sandbox that supports snapshots
 */
export async function createCheckpoint(
  tested: ClusterUnderTest,
  purpose: SavedStatePurpose,
  isHealthy = true,
): Promise<LabCheckpoint | undefined> {
  const { context } = tested;
  if (!canCreateCheckpoint(context)) return undefined;
  const startedAt = performance.now();
  const saved = await SavedState.save(context, purpose);
  const pausedMs = performance.now() - startedAt;
  // The guests were paused for the snapshot, so their connections may have dropped.
  await tested.observer.disconnect();
  tested.healthySince = undefined;
  return new LabCheckpoint(tested, saved, isHealthy, pausedMs);
}

/** Clears the failed actions caused by saving or restoring a snapshot. Does nothing if any predate the run. */
async function clearNewFailures(cluster: ClusterUnderTest, { lastSample }: HistoryRecorder): Promise<void> {
  const { inspection, initialView } = cluster;
  if (inspection.cleanUp && lastSample.reported.failed.length > 0 && !initialView.failed?.length)
    await runOrThrow(cluster.firstNode, inspection.cleanUp, { timeoutMs: 300_000 });
}

/** A snapshot of a lab, taken before any fault was injected. */
export class LabCheckpoint {
  /** The snapshot's name. */
  readonly name: string;
  readonly #saved: SavedState;
  readonly #tested: ClusterUnderTest;
  readonly #isHealthy: boolean;
  readonly #pausedMs: number;

  /**
   * @param isHealthy - see `createCheckpoint`
   * @param pausedMs - an upper bound on how long the snapshot paused the guests
   */
  constructor(tested: ClusterUnderTest, saved: SavedState, isHealthy = true, pausedMs = 0) {
    this.name = saved.name;
    this.#saved = saved;
    this.#tested = tested;
    this.#isHealthy = isHealthy;
    this.#pausedMs = pausedMs;
  }

  /**
   * Waits until the cluster has recovered from the snapshot itself, which the first fault must not be blamed for.
   * A frozen container's clock keeps running, so its timeouts expire. The effect can be delayed: in one test, Galera
   * lost quorum 6 s after a 5 s pause. If the cluster does not recover, the first fault test reports it as unhealthy.
   * @throws LabError, InterruptedError
   */
  async awaitRecoveryFromPause(): Promise<void> {
    if (!this.#isHealthy || this.#tested.context.lab.guestCapabilities.hasOwnKernel) return;
    const recorder = new HistoryRecorder(this.#tested);
    const steadyMs = Math.min(2 * this.#pausedMs, maxSteadyAfterPauseMs);
    if (await recorder.waitUntilHealthy({ steadyMs })) await clearNewFailures(this.#tested, recorder);
  }

  /** Returns the checkpoint of a worker cluster that has a copy of the snapshot. */
  forCopy(copy: ClusterUnderTest, isHealthy = true): LabCheckpoint {
    return new LabCheckpoint(copy, this.#saved, isHealthy);
  }

  /**
   * Restores the snapshot and waits for the cluster.
   * @throws LabError
   */
  async restore(cluster = this.#tested): Promise<void> {
    const { context, inspection } = cluster;
    const start = () => startClusterNodes(cluster).catch(throwUnhealthyAfterRestore);
    await restoreWithoutPrompt(toQuietContext(context), this.name, {}, start);
    await cluster.observer.disconnect();
    const recorder = new HistoryRecorder(cluster);
    // A cluster that cannot become healthy only needs to settle.
    const limits = this.#isHealthy
      ? { steadyMs: inspection.stabilityWindowMs }
      : { reactionTimeoutMs: 0, responseTimeoutMs: 0 };
    const isInterrupted = this.#tested.context.session.signal?.aborted;
    const hasRecovered = await recorder.waitUntilHealthy(isInterrupted ? { maxBusyMs: interruptedWaitMs } : limits);
    if (!this.#isHealthy || (isInterrupted && !hasRecovered)) return;
    if (!hasRecovered) {
      await recorder.collectEvidence();
      const { message } = summarizeHistory(recorder.history);
      const reboot = getSnapshotDriver(context).boots ? ', which rebooted its guests' : '';
      throw new UnhealthyAfterRestoreError(`the cluster is unhealthy after being restored${reboot}: ${message}`);
    }
    // Containers boot from a snapshot as if after a crash, so a database may fail its first probe.
    await clearNewFailures(cluster, recorder);
  }

  /** Restores the lab even after Ctrl-C; see `SavedState.removeAfter`. */
  restoreAndRemove(wasHealthy: boolean): Promise<string | undefined> {
    return this.#saved.removeAfter(this.#tested.context, this.restore(this.#tested.forCleanup()), wasHealthy);
  }

  remove(): Promise<void> {
    return this.#saved.remove(this.#tested.context);
  }
}

import { appendLabSelectionFlags, emitNotice, toQuietSession } from '../../context/session.ts';
import { canSnapshot, deleteSnapshot, restoreWithoutPrompt, saveSnapshot, listSnapshots } from '../../api/snapshot.ts';
import { hasContainerGuests } from '../../config/lab.ts';
import { startClusterNodes, HistoryRecorder } from './history-recorder.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { type LabContext, toQuietContext } from '../../context/context.ts';
import { summarizeHistory } from '../report/wording/findings.ts';

/** The guests' files were restored, but the cluster did not become healthy. */
export class UnhealthyAfterRestoreError extends LabError {}

/** After Ctrl-C, how long to wait for the restored cluster. It finishes starting without `lab`. */
const interruptedWaitMs = 15_000;

/** The upper limit on how long a cluster must stay healthy after a snapshot before it counts as recovered. */
const maxSteadyAfterPauseMs = 15_000;

const describeLeftoverSnapshot = (name: string) =>
  [
    `an aborted run left behind snapshot "${name}", which contains the lab's state from before that run`,
    `  to restore it, run: lab snapshot restore ${name}`,
    `  to delete it, run: lab snapshot delete ${name}`,
  ].join('\n');

/** Checks whether the lab can be snapshotted and restored without prompting. */
export const canCreateCheckpoint = (context: LabContext): boolean =>
  context.sandbox !== undefined && canSnapshot(context);

/**
 * Snapshots a sandbox in its current state, including any manual changes.
 * @param purpose - the prefix for the snapshot's name
 * @param isHealthy - false if the cluster is already unhealthy, and so will be after a restore too
 * @returns undefined if the lab is not in a sandbox that supports snapshots
 */
export async function createCheckpoint(
  tested: ClusterUnderTest,
  purpose: string,
  isHealthy = true,
): Promise<LabCheckpoint | undefined> {
  const { context } = tested;
  if (!canCreateCheckpoint(context)) return undefined;
  for (const { name } of await listSnapshots(context))
    if (new RegExp(`^${purpose}-\\d{8}-\\d{6}$`).test(name))
      emitNotice(context.session, describeLeftoverSnapshot(name));
  const name = `${purpose}-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-')}`;
  const startedAt = performance.now();
  await saveSnapshot(toQuietContext(context), name);
  const pausedMs = performance.now() - startedAt;
  // The guests were paused for the snapshot, so their connections may have dropped.
  await tested.observer.disconnect();
  const checkpoint = new LabCheckpoint(tested, name, isHealthy, pausedMs);
  context.session.broken?.addEventListener('abort', checkpoint.printRestoreHint);
  return checkpoint;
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
  readonly #tested: ClusterUnderTest;
  readonly #isHealthy: boolean;
  readonly #pausedMs: number;

  /**
   * @param isHealthy - see `createCheckpoint`
   * @param pausedMs - an upper bound on how long the snapshot paused the guests
   */
  constructor(tested: ClusterUnderTest, name: string, isHealthy = true, pausedMs = 0) {
    this.name = name;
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
    if (!this.#isHealthy || !hasContainerGuests(this.#tested.context.lab)) return;
    const recorder = new HistoryRecorder(this.#tested);
    const steadyMs = Math.min(2 * this.#pausedMs, maxSteadyAfterPauseMs);
    if (await recorder.waitUntilHealthy({ steadyMs })) await clearNewFailures(this.#tested, recorder);
  }

  /** A forced stop also ends any restore, and leaves the snapshot behind. */
  readonly printRestoreHint = (): void => {
    const { session } = this.#tested.context;
    const command = appendLabSelectionFlags(`lab snapshot restore ${this.name} --yes`, session);
    emitNotice(session, `the lab has not been restored; to restore it, run: ${command}`);
  };

  /**
   * Restores the snapshot and waits for the cluster.
   * @throws LabError
   */
  async restore(cluster = this.#tested): Promise<void> {
    const { context, inspection } = cluster;
    const start = () =>
      startClusterNodes(cluster).catch((error: unknown) => {
        if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
        throw new UnhealthyAfterRestoreError(error.message, error.hint);
      });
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
      const reboot = hasContainerGuests(context.lab) ? ', which rebooted its guests' : '';
      throw new UnhealthyAfterRestoreError(`the cluster is unhealthy after being restored${reboot}: ${message}`);
    }
    // Containers boot from a snapshot as if after a crash, so a database may fail its first probe.
    await clearNewFailures(cluster, recorder);
  }

  /**
   * Restores the lab even after Ctrl-C, and deletes the snapshot unless the guests' files may not have been restored.
   * @param wasHealthy - false if the cluster was already unhealthy, so it may fail to start again
   * @returns an error message, or undefined on success
   */
  async restoreAndRemove(wasHealthy: boolean): Promise<string | undefined> {
    let errorMessage: string | undefined;
    try {
      await this.restore(this.#tested.forCleanup());
    } catch (error) {
      if (!isExpectedFailure(error)) throw error;
      if (!(error instanceof UnhealthyAfterRestoreError))
        return `${error.message}; to retry, run: lab snapshot restore ${this.name}`;
      if (wasHealthy) errorMessage = `${error.message}; fix the cause, then run: lab up`;
    }
    await this.remove();
    return errorMessage;
  }

  remove(): Promise<void> {
    const { context } = this.#tested;
    context.session.broken?.removeEventListener('abort', this.printRestoreHint);
    return deleteSnapshot(
      { ...context, session: { ...toQuietSession(context.session), signal: undefined } },
      this.name,
    );
  }
}

import { appendLabSelectionFlags, emitNotice, toQuietSession } from '../../context/session.ts';
import { canSnapshot, deleteSnapshot, restoreWithoutPrompt, saveSnapshot, listSnapshots } from '../../api/snapshot.ts';
import { hasContainerGuests } from '../../config/lab.ts';
import { startClusterNodes, HistoryRecorder } from './history-recorder.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { type LabContext, toQuietContext } from '../../context/context.ts';
import { summarizeHistory } from '../report/wording/findings.ts';

/** A snapshot of a lab, taken before any fault was injected. */
export interface LabCheckpoint {
  /** The snapshot's name. */
  readonly name: string;
  /**
   * Restores the snapshot and waits for the cluster.
   * @throws LabError
   */
  readonly restore: () => Promise<void>;
  /**
   * Like `restore`, but works even after Ctrl-C.
   * @throws LabError
   */
  readonly restoreOnExit: () => Promise<void>;
  readonly remove: () => Promise<void>;
}

/** The guests' files were restored, but the cluster did not become healthy. */
export class UnhealthyAfterRestoreError extends LabError {}

/** After Ctrl-C, how long to wait for the restored cluster. It finishes starting without `lab`. */
const interruptedWaitMs = 15_000;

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
  await saveSnapshot(toQuietContext(context), name);
  // The guests were paused for the snapshot, so their connections may have dropped.
  await tested.observer.disconnect();
  return withHintOnForcedStop(context, openCheckpoint(tested, name, isHealthy));
}

/** Prints the command that restores a checkpoint if a forced stop, which also ends any restore, leaves it behind. */
function withHintOnForcedStop({ session }: LabContext, checkpoint: LabCheckpoint): LabCheckpoint {
  const command = appendLabSelectionFlags(`lab snapshot restore ${checkpoint.name} --yes`, session);
  const printHint = () => emitNotice(session, `the lab has not been restored; to restore it, run: ${command}`);
  session.broken?.addEventListener('abort', printHint);
  return {
    ...checkpoint,
    remove() {
      session.broken?.removeEventListener('abort', printHint);
      return checkpoint.remove();
    },
  };
}

/**
 * Wraps an existing snapshot as a checkpoint.
 * @param isHealthy - see `createCheckpoint`
 */
export function openCheckpoint(tested: ClusterUnderTest, name: string, isHealthy = true): LabCheckpoint {
  const { context } = tested;

  async function restore(cluster: ClusterUnderTest): Promise<void> {
    const start = () =>
      startClusterNodes(cluster).catch((error: unknown) => {
        throw isExpectedFailure(error) && error.exitCode === 1
          ? new UnhealthyAfterRestoreError(error.message, error.hint)
          : error;
      });
    await restoreWithoutPrompt(toQuietContext(cluster.context), name, {}, start);
    await cluster.observer.disconnect();
    const recorder = new HistoryRecorder(cluster);
    // A cluster that cannot become healthy only needs to settle.
    const limits = isHealthy
      ? { steadyMs: cluster.inspection.stabilityWindowMs }
      : { reactionTimeoutMs: 0, responseTimeoutMs: 0 };
    const isInterrupted = context.session.signal?.aborted;
    const hasRecovered = await recorder.waitUntilHealthy(isInterrupted ? { maxBusyMs: interruptedWaitMs } : limits);
    if (!isHealthy || (isInterrupted && !hasRecovered)) return;
    if (hasRecovered) return clearRestoreFailures(cluster, recorder.lastSample.reported.failed);
    await recorder.collectEvidence();
    const { message } = summarizeHistory(recorder.history);
    const reboot = hasContainerGuests(context.lab) ? ', which rebooted its guests' : '';
    throw new UnhealthyAfterRestoreError(`the cluster is unhealthy after being restored${reboot}: ${message}`);
  }
  return {
    name,
    restore: () => restore(tested),
    restoreOnExit: () => restore(tested.forCleanup()),
    remove: () =>
      deleteSnapshot({ ...context, session: { ...toQuietSession(context.session), signal: undefined } }, name),
  };
}

/** Clears the failed database probes that a restore causes: containers boot from a snapshot as if after a crash. */
async function clearRestoreFailures(
  { firstNode, inspection, initialView }: ClusterUnderTest,
  failed: readonly string[],
) {
  if (!inspection.cleanUp || failed.length === 0 || initialView.failed?.length) return;
  await runOrThrow(firstNode, inspection.cleanUp, { timeoutMs: 300_000 });
}

/**
 * Restores a lab and deletes its snapshot. The snapshot is kept if the guests' files may not have been restored.
 * @param wasHealthy - false if the cluster was already unhealthy, so it may fail to start again
 * @returns an error message, or undefined on success
 */
export async function restoreAndDeleteCheckpoint(
  checkpoint: LabCheckpoint,
  wasHealthy: boolean,
): Promise<string | undefined> {
  let errorMessage: string | undefined;
  try {
    await checkpoint.restoreOnExit();
  } catch (error) {
    if (!isExpectedFailure(error)) throw error;
    if (!(error instanceof UnhealthyAfterRestoreError))
      return `${error.message}; to retry, run: lab snapshot restore ${checkpoint.name}`;
    if (wasHealthy) errorMessage = `${error.message}; fix the cause, then run: lab up`;
  }
  await checkpoint.remove();
  return errorMessage;
}

import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { LabCheckOptions } from './check-options.ts';
import { type CheckRunOptions, type SharedCheckState, CheckRun, type CheckListener } from './check-run.ts';
import type { ResultCollector, CheckEnding } from './result-collector.ts';
import type { RunFailedError } from '../../model/errors.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { canCreateCheckpoint } from '../run/checkpoint.ts';
import { listOutOfMemoryGuests } from '../../api/diagnosis/diagnose-run.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { emitNotice, formatSessionHint } from '../../labs/session.ts';
import { describeOomKills } from '../../drivers/checks/memory.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labUp } from '../../model/hint.ts';

/** A check whose cluster is ready. */
interface OpenedCheck {
  readonly tested: ClusterUnderTest;
  readonly options: LabCheckOptions & CheckRunOptions;
  readonly shared: SharedCheckState;
  readonly results: ResultCollector;
  /** The error from `lab up`, if it failed. */
  readonly upError?: RunFailedError;
}

/**
 * Runs `work` while recording the main cluster, writes the report, and then restores the cluster, whatever happened.
 * @throws InvalidInputError, InterruptedError
 */
export async function recordAndRestore(
  { tested, options, shared, results, upError }: OpenedCheck,
  work: (run: CheckRun) => Promise<void>,
): Promise<CheckEnding> {
  const { context } = tested;
  let run: CheckRun | undefined;
  const scenario = (runner: ExperimentRunner) =>
    work((run = new CheckRun(tested, runner, options, results.createListener(runner), shared)));
  const interruptHint = canCreateCheckpoint(context)
    ? undefined
    : advise('the last fault may still be active; to clear it, run: ', labUp);
  const restore = async () => {
    // Restoring a VM also restores its count of OOM kills.
    if (!context.session.signal?.aborted) shared.outOfMemory.push(...(await listOutOfMemoryGuests(context)));
    return run && endCheckpoint(run, upError === undefined);
  };
  const experiment = { name: 'check', command: options.command, interruptHint, scenario };
  const {
    failures,
    error: abortError,
    report,
  } = await runExperiment(createTestbed(context), experiment).catch(async (error: unknown) => {
    const restoreError = await restore();
    if (restoreError !== undefined) emitNotice(context.session, restoreError);
    await reportOomKills(context, shared, options);
    throw error;
  });
  if (!run?.checkpoint) await run?.resetIfDirty();
  const restoreError = await restore();
  if (failures.length > 0 || restoreError !== undefined) await reportOomKills(context, shared, options);
  // If a restore aborted the run, the final one usually fails in the same way, though perhaps on another node.
  const isRepeated = abortError && restoreError?.startsWith(abortError.replace(/: .*/s, ''));
  const errors = isRepeated ? [restoreError] : [abortError, restoreError];
  const error = errors.filter((text) => text !== undefined).join('; ') || undefined;
  return { error, isAborted: abortError !== undefined, report };
}

/**
 * Leaves the cluster as it was before the check, and deletes the snapshot.
 * @returns an error message, or undefined on success
 */
async function endCheckpoint(run: CheckRun, wasHealthy: boolean): Promise<string | undefined> {
  if (!run.checkpoint) return undefined;
  if (run.isRestored) return run.checkpoint.remove().then(() => undefined);
  run.listener.onProgress('restoring the cluster');
  return run.checkpoint.restoreAndRemove(wasHealthy);
}

/** Reports the guests that ran out of memory, so that the failure is not blamed on the user's cluster. */
async function reportOomKills(
  context: LabContext,
  shared: SharedCheckState,
  { onEvent }: CheckListener,
): Promise<void> {
  if (context.session.signal?.aborted) return;
  const message = describeOomKills([...shared.outOfMemory, ...(await listOutOfMemoryGuests(context))]);
  if (message !== undefined) onEvent({ event: 'note', message: formatSessionHint(context.session, message) });
}

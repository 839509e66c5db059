import { listOutOfMemoryGuests } from '../../context/diagnosis.ts';
import { emitNotice } from '../../context/session.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import type { ScenarioResult } from '../report/wording/results.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { openCheckpoint } from '../run/checkpoint.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import type { WorkerCluster } from '../run/worker-clusters.ts';
import type { BatchQueue } from './batch-queue.ts';
import { CheckRun } from './check-run.ts';
import { addOutcomeToReport, listFailureMessages } from './report-verdicts.ts';
import { withClusterCopy } from './with-cluster-copy.ts';

/**
 * Runs all batches across the main cluster and the worker clusters, then removes the workers.
 * @throws the first error, once every cluster has finished its current batch
 */
export async function runBatchesInParallel(
  mainRun: CheckRun,
  batches: BatchQueue,
  workers: readonly WorkerCluster[],
): Promise<void> {
  const { checkpoint } = mainRun;
  if (!checkpoint || workers.length === 0) return batches.runOn(mainRun);
  // A worker is freshly booted, so it has none of the user's runtime changes, such as firewall rules. Losing a
  // guest on the main cluster is the best test of whether such changes prevent a failover.
  batches.prioritizeGuestLoss();
  // The main cluster's final restore takes about as long as a batch, so it runs alongside the last one.
  const mainDone = batches.runOn(mainRun, true).then(() => mainRun.restoreEarly());
  const workersDone = workers.map((lab, n) => runOnWorker(mainRun, batches, lab, checkpoint.name, n + 2));
  for (const outcome of await Promise.allSettled([mainDone, ...workersDone]))
    if (outcome.status === 'rejected') throw outcome.reason;
  // Pick up the batches of any workers that failed to start.
  if (batches.isHealthy && batches.countPending(mainRun) > 0) mainRun.isRestored = false;
  await batches.runOn(mainRun);
}

/** @param snapshot - the name of the main cluster's snapshot */
async function runOnWorker(
  mainRun: CheckRun,
  batches: BatchQueue,
  lab: WorkerCluster,
  snapshot: string,
  number: number,
) {
  const batch = batches.reserve(mainRun);
  if (!batch) return;
  let hasStarted = false as boolean;
  try {
    await withClusterCopy(mainRun.tested, lab, snapshot, true, (tested) =>
      runWithOwnRecording(mainRun, tested, number, (run) => {
        run.checkpoint = openCheckpoint(tested, snapshot);
        hasStarted = true;
        batches.release(batch);
        return batches.runOn(run);
      }),
    );
  } catch (error) {
    if (hasStarted || !isExpectedFailure(error)) throw error;
    const { session } = mainRun.tested.context;
    emitNotice(session, `continuing without worker cluster ${number}, which failed to start: ${error.message}`);
  } finally {
    if (!hasStarted) batches.release(batch);
  }
}

/** Runs `work` while recording the worker's logs. The recording becomes part of the main report. */
async function runWithOwnRecording(
  mainRun: CheckRun,
  tested: ClusterUnderTest,
  number: number,
  work: (run: CheckRun) => Promise<void>,
): Promise<void> {
  const name = `check/cluster-${number}`;
  const results: ScenarioResult[] = [];
  const scenario = (runner: ExperimentRunner) => {
    const run = new CheckRun(tested, runner, mainRun.options, mainRun.listener, mainRun.shared);
    run.addToWorkerReport = (outcome) => {
      results.push(...addOutcomeToReport(runner, outcome));
      return name;
    };
    return work(run);
  };
  const failures = () => listFailureMessages(results);
  const experiment = { name, parent: mainRun.runner, scenario, checkers: [failures] };
  const { violations } = await runExperiment(createTestbed(tested.context), experiment);
  mainRun.shared.outOfMemory.push(...(await listOutOfMemoryGuests(tested.context)));
  const error = violations.find((text) => !failures().includes(text));
  if (error !== undefined) throw new LabError(`on worker cluster ${number}: ${error}`);
}

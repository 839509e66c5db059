import { type CheckRun } from './check-run.ts';
import { type ScenarioBatch, type BatchQueue, prioritizeGuestLoss } from './batch-queue.ts';
import { createCheckpoint } from '../run/checkpoint.ts';
import { selectWorkerClusters } from './worker-count.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import { emitNotice } from '../../labs/session.ts';
import { scheduleJobs, type ScheduledCluster } from '../run/schedule.ts';
import type { WorkerCluster } from '../run/worker-clusters.ts';
import { runOnClusterCopy } from './cluster-copy.ts';

type RunBatch = (run: CheckRun, batch: ScenarioBatch) => Promise<void>;

/**
 * Takes the check's snapshot unless it has one, and waits for the cluster to recover from it.
 * @throws LabError, InterruptedError
 */
export async function takeCheckpointOnce(main: CheckRun, isHealthy: boolean): Promise<void> {
  if (main.checkpoint) return;
  main.listener.onProgress('taking a snapshot of the cluster');
  main.checkpoint = await createCheckpoint(main.tested, 'check', isHealthy);
  await main.checkpoint?.awaitRecoveryFromPause();
}

/**
 * Takes a snapshot, and runs the batches on the main cluster and on as many worker clusters as are worth starting.
 * @param jobs - undefined to choose the number of clusters automatically
 * @throws the first error, once every cluster has finished its current batch
 */
export async function runBatches(
  main: CheckRun,
  queue: BatchQueue,
  { isHealthy, jobs }: { readonly isHealthy: boolean; readonly jobs?: number },
): Promise<void> {
  try {
    await takeCheckpointOnce(main, isHealthy);
    const batches = await queue.takeRunnable(main);
    const workers = isHealthy ? await selectWorkerClusters(main, batches.length, jobs) : [];
    main.shared.machine.hasWorkers = workers.length > 0;
    // A worker is freshly booted, so it has none of the user's runtime changes, such as firewall rules. Losing a
    // guest on the main cluster is the best test of whether such changes prevent a failover.
    const waiting = workers.length > 0 ? prioritizeGuestLoss(batches) : batches;
    const runBatch: RunBatch = async (run, batch) => {
      await queue.run(run, batch);
      if (run.shared.wasUnhealthy) waiting.length = 0;
    };
    const clusters = [
      useMainCluster(main, runBatch, workers.length > 0),
      ...workers.map((worker, n) => useWorkerCluster(main, runBatch, worker, n + 2)),
    ];
    const onWorkerLost = (error: unknown, number: number) => {
      if (!isExpectedFailure(error)) throw error;
      const { session } = main.tested.context;
      emitNotice(session, `continuing without worker cluster ${number}, which failed to start: ${error.message}`);
    };
    // The main cluster's final restore takes about as long as a batch, so it runs alongside the last one.
    await scheduleJobs(clusters, waiting, { lastJobOn: 'worker', onWorkerLost });
  } finally {
    queue.end(main);
  }
}

/** A scenario resets its cluster itself, and only if the previous one left it dirty. */
const prepareNothing = (runJob: (batch: ScenarioBatch) => Promise<void>) => () => Promise.resolve(runJob);

/** @param restoresEarly - whether to restore the cluster while the workers are still running scenarios */
const useMainCluster =
  (main: CheckRun, runBatch: RunBatch, restoresEarly: boolean): ScheduledCluster<ScenarioBatch> =>
  async (work) => {
    main.isRestored = false;
    await work(prepareNothing((batch) => runBatch(main, batch)));
    if (!restoresEarly || main.runner.signal?.aborted) return;
    main.isDirty = true;
    await main.shared.machine.runShared(() => main.resetIfDirty());
    main.isRestored = true;
  };

/** The worker is a copy of the main cluster. It has its own recording, which becomes part of the main report. */
const useWorkerCluster =
  (main: CheckRun, runBatch: RunBatch, worker: WorkerCluster, number: number): ScheduledCluster<ScenarioBatch> =>
  async (work) => {
    const { listener, shared, runner: parent } = main;
    const name = `check/cluster-${number}`;
    await runOnClusterCopy(main, { worker, name, parent, listener, shared, mustBeHealthy: true }, (run) => {
      run.workerName = name;
      const nameWorker = (error: unknown) => {
        if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
        // A report keeps its diagnostic files only if it has failed.
        run.runner.addFailure(error.message);
        throw new LabError(`on worker cluster ${number}: ${error.message}`);
      };
      return work(prepareNothing((batch) => runBatch(run, batch).catch(nameWorker)));
    });
  };

import type { Experiment, ExperimentResult, ExperimentRunner } from '../run/experiment.ts';
import {
  type WorkerCluster,
  cloneClusterToWorker,
  startWorkerSandbox,
  removeWorkerClusters,
} from '../run/worker-clusters.ts';
import { type SharedCheckState, CheckRun, type CheckListener, type CheckRunEvent } from './check-run.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { withLabContext } from '../../context/context.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { listOutOfMemoryGuests } from '../../context/diagnosis.ts';
import { LabCheckpoint } from '../run/checkpoint.ts';

/** How to run a part of `lab check` on a copy of the cluster. */
interface ClusterCopy extends Pick<Experiment, 'name' | 'parent' | 'isRecordOnly'> {
  readonly worker: WorkerCluster;
  /** Whether to fail if the copy does not become healthy. */
  readonly mustBeHealthy: boolean;
  readonly listener: CheckListener<CheckRunEvent>;
  readonly shared: SharedCheckState;
}

/**
 * Records `work` on a copy of the main cluster, which starts from its checkpoint, then removes the copy.
 * @throws LabError
 */
export async function runOnClusterCopy(
  main: CheckRun,
  { worker, mustBeHealthy, listener, shared, ...experiment }: ClusterCopy,
  work: (copy: CheckRun) => Promise<void>,
): Promise<ExperimentResult> {
  const snapshot = assertDefined(main.checkpoint, 'a snapshot').name;
  try {
    await cloneClusterToWorker(main.tested.context, worker, snapshot);
    await startWorkerSandbox(worker);
    return await withLabContext(worker.session, async (context) => {
      const tested = main.tested.forCopy(context);
      await new LabCheckpoint(tested, snapshot, mustBeHealthy).restore();
      const scenario = (runner: ExperimentRunner) => {
        const copy = new CheckRun(tested, runner, main.options, listener, shared);
        copy.checkpoint = new LabCheckpoint(tested, snapshot);
        return work(copy);
      };
      const result = await runExperiment(createTestbed(context), { ...experiment, scenario });
      shared.outOfMemory.push(...(await listOutOfMemoryGuests(context)));
      return result;
    });
  } finally {
    await removeWorkerClusters(main.tested.context.session, [worker]);
  }
}

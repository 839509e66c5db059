import type { Experiment, ExperimentResult, ExperimentRunner } from '../run/experiment.ts';
import {
  type WorkerCluster,
  startWorkerSandbox,
  removeWorkerClusters,
  shareLabLock,
  getCloning,
} from '../run/worker-clusters.ts';
import { type SharedCheckState, CheckRun, type CheckListener, type CheckRunEvent } from './check-run.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { withLabContext } from '../../labs/open.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { listOutOfMemoryGuests } from '../../api/diagnosis/diagnose-run.ts';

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
  { worker: allocated, mustBeHealthy, listener, shared, ...experiment }: ClusterCopy,
  work: (copy: CheckRun) => Promise<void>,
): Promise<ExperimentResult> {
  const checkpoint = assertDefined(main.checkpoint, 'a snapshot');
  const worker = shareLabLock(allocated, main.tested.context.session);
  const { machine } = main.shared;
  try {
    await machine.runShared(async () => {
      await getCloning(main.tested.context).clone(worker, checkpoint.name);
      await startWorkerSandbox(worker);
    });
    return await withLabContext(worker.session, async (context) => {
      const tested = main.tested.forCopy(context);
      await machine.runShared(() => checkpoint.forCopy(tested, mustBeHealthy).restore());
      const scenario = (runner: ExperimentRunner) => {
        const copy = new CheckRun(tested, runner, main.options, listener, shared);
        copy.checkpoint = checkpoint.forCopy(tested);
        return work(copy);
      };
      const result = await runExperiment(createTestbed(context), { ...experiment, scenario });
      shared.outOfMemory.push(...(await listOutOfMemoryGuests(context)));
      return result;
    });
  } finally {
    await machine.runShared(() => removeWorkerClusters(main.tested.context.session, [worker]));
  }
}

import { withLabContext } from '../../context/context.ts';
import { openCheckpoint } from '../run/checkpoint.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import {
  cloneClusterToWorker,
  type WorkerCluster,
  removeWorkerClusters,
  startWorkerSandbox,
} from '../run/worker-clusters.ts';

/**
 * Runs `work` on a copy of the cluster restored from a snapshot, then removes the copy.
 * @param mustBeHealthy - whether to fail if the copy does not become healthy
 * @throws LabError
 */
export async function withClusterCopy(
  original: ClusterUnderTest,
  lab: WorkerCluster,
  snapshot: string,
  mustBeHealthy: boolean,
  work: (copy: ClusterUnderTest) => Promise<void>,
): Promise<void> {
  try {
    await cloneClusterToWorker(original.context, lab, snapshot);
    await startWorkerSandbox(lab);
    await withLabContext(lab.session, async (context) => {
      const copy = original.forCopy(context);
      await openCheckpoint(copy, snapshot, mustBeHealthy).restore();
      await work(copy);
    });
  } finally {
    await removeWorkerClusters(original.context.session, [lab]);
  }
}

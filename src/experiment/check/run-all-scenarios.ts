import type { RunFailedError } from '../../model/errors.ts';
import { createCheckpoint } from '../run/checkpoint.ts';
import { judgeScenario } from '../verdict/policy.ts';
import { BatchQueue, isAgentTestingSelected, listSelectedFaultScenarios } from './batch-queue.ts';
import type { CheckRun, SelectedResource } from './check-run.ts';
import { reportClientGaps, reportReplicationGaps } from './coverage-gaps.ts';
import { runBatchesInParallel } from './parallel-batches.ts';
import {
  assertClientsWork,
  checkInitialHealth,
  diagnoseFailedUp,
  loadFailoverSettings,
  reportConfigDifferences,
  reportRisks,
  reportUnhealthyCluster,
} from './initial-checks.ts';
import { skipPackagedAgents } from './agents/test-agents.ts';
import { selectWorkerClusters } from './worker-count.ts';

/**
 * Checks the cluster's health and configuration, runs the selected scenarios, and reports what was not tested.
 * @param upError - the error from `lab up`, if it failed
 * @param jobs - undefined to choose automatically
 * @throws LabError if the run is aborted
 */
export async function runAllScenarios(
  run: CheckRun,
  selection: readonly SelectedResource[],
  upError?: RunFailedError,
  jobs?: number,
): Promise<void> {
  const resources = selection.map(({ resource }) => resource);
  const faults = listSelectedFaultScenarios(run);
  await reportConfigDifferences(run);
  const initialHealth = upError ? await diagnoseFailedUp(run, upError) : await checkInitialHealth(run, resources);
  const health = judgeScenario(initialHealth, run.shared.policy);
  let isHealthy = health.verdict === 'passed';
  await reportRisks(run, resources, health);
  if (!isHealthy) await reportUnhealthyCluster(run, resources, initialHealth);
  if (isHealthy && faults.length > 0) {
    await assertClientsWork(run);
    await loadFailoverSettings(run);
  }
  // If `lab up` failed, the agent scenarios may reveal why.
  if ((isHealthy && faults.length > 0) || ((isHealthy || upError) && isAgentTestingSelected(run))) {
    for (const { id, skipReason } of resources) if (skipReason !== undefined) run.addGap(id, skipReason);
    const managed = selection.filter(({ resource }) => resource.skipReason === undefined);
    const toTest = run.options.only === undefined && !upError ? skipPackagedAgents(run, managed) : managed;
    const batches = new BatchQueue(run, toTest, isHealthy ? faults : []);
    try {
      run.listener.onProgress('taking a snapshot of the cluster');
      run.checkpoint ??= await createCheckpoint(run.tested, 'check', isHealthy);
      const workers = isHealthy ? await selectWorkerClusters(run, batches.countPending(run), jobs) : [];
      await runBatchesInParallel(run, batches, workers);
    } finally {
      batches.end(run);
    }
    isHealthy &&= batches.isHealthy;
  }
  if (faults.length === 0) return;
  if (!isHealthy) run.addGap('failover scenarios', 'the cluster is unhealthy');
  else {
    reportReplicationGaps(run, selection);
    reportClientGaps(run, selection);
  }
}

import type { Session } from '../../labs/session.ts';
import { type LabCheckOptions, validateCheckOptions } from './check-options.ts';
import { type LabCheckSummary, ResultCollector } from './result-collector.ts';
import { SharedCheckState } from './check-run.ts';
import { withConfirmedLab, startLab, openTestedCluster, assertFailoverEnabled } from './start-lab.ts';
import { withLabContext } from '../../labs/open.ts';
import { selectResources, selectTestableResources } from './select-resources.ts';
import { resolveMeasurement } from '../run/measurement.ts';
import { warnIfEmulated } from '../run/testbed.ts';
import { readPolicySettings } from '../run/policy-settings.ts';
import { recordAndRestore } from './record-and-restore.ts';
import {
  reportConfigDifferences,
  diagnoseFailedUp,
  checkInitialHealth,
  reportRisks,
  reportUnhealthyCluster,
  assertClientsWork,
  loadFailoverSettings,
} from './initial-checks.ts';
import { judgeScenario } from '../verdict/policy.ts';
import { listSelectedFaultScenarios, isAgentTestingSelected, BatchQueue } from './batch-queue.ts';
import { runBatches, takeCheckpointOnce } from './run-batches.ts';
import { reportCoverageGaps } from './coverage-gaps.ts';

/**
 * Implements `lab check`. Its phases are listed here in order.
 * @throws InvalidInputError before any scenario runs
 * @throws ClusterStartError, LockHeldError, DeclinedError, InterruptedError
 */
export async function runLabCheck(session: Session, options: LabCheckOptions): Promise<LabCheckSummary> {
  validateCheckOptions(session, options);
  const shared = new SharedCheckState();
  const results = new ResultCollector(options, shared);
  async function runPhases(locked: Session): Promise<LabCheckSummary> {
    const upError = await startLab(locked, options.yes);
    return withLabContext(locked, async (context) => {
      const tested = await openTestedCluster(context, upError);
      const selection = selectResources(tested.resources, options.resources);
      await assertFailoverEnabled(tested);
      const measurement = resolveMeasurement(tested, options, await warnIfEmulated(context));
      shared.policy = await readPolicySettings(tested);

      const check = { tested, options: { ...options, ...measurement }, shared, results, upError };
      const ending = await recordAndRestore(check, async (run) => {
        await reportConfigDifferences(run);
        const health = upError ? await diagnoseFailedUp(run, upError) : await checkInitialHealth(run, selection);
        const isHealthy = judgeScenario(health, shared.policy).verdict === 'passed';
        const faults = isHealthy ? listSelectedFaultScenarios(run) : [];
        // The restore must also undo the write client's trial writes.
        if (faults.length > 0 && run.options.clients?.write !== undefined) await takeCheckpointOnce(run, isHealthy);
        if (faults.length > 0) await assertClientsWork(run);
        await reportRisks(run, selection, health);
        if (!isHealthy) await reportUnhealthyCluster(run, selection, health);

        if (faults.length > 0) await loadFailoverSettings(run);
        // If `lab up` failed, the agent scenarios may reveal why.
        if (faults.length > 0 || ((isHealthy || upError) && isAgentTestingSelected(run))) {
          const toTest = selectTestableResources(run, selection, options.only === undefined && !upError);
          await runBatches(run, new BatchQueue(run, toTest, faults), { isHealthy, jobs: options.jobs });
        }
        reportCoverageGaps(run, selection, isHealthy && !shared.wasUnhealthy);
      });
      return results.finish(ending);
    });
  }
  try {
    return await withConfirmedLab(session, options, shared, runPhases);
  } catch (error) {
    results.abort(error);
    throw error;
  }
}

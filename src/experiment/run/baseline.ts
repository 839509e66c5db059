import type { TopLevelResource } from '../clusters/inspection.ts';
import { checkHistory } from '../verdict/checkers/all.ts';
import type { Violation } from '../history/violation.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { getObserverTimeoutScale } from '../observer/dedicated-shell.ts';
import { HistoryRecorder } from './history-recorder.ts';
import type { FaultHistory, PeriodTimeouts } from '../history/fault-history.ts';

/** Timeouts on an idle machine. They are short because `lab up` has already waited for the cluster. */
const shortLimits = { reactionTimeoutMs: 5000, responseTimeoutMs: 15_000, maxBusyMs: 60_000 };

/** The cluster's state before the first fault. */
export interface ClusterBaseline {
  /** The last health check. */
  readonly history: FaultHistory;
  /** The missing colocations and blind spots. They do not prevent faults from being injected. */
  readonly violations: readonly Violation[];
}

/**
 * Derives the expectations and waits until the cluster is ready to fail over.
 * @param resources - resources that must be active in addition to those already running
 * @throws LabError, InterruptedError
 */
export async function establishBaseline(
  tested: ClusterUnderTest,
  resources: readonly TopLevelResource[],
): Promise<ClusterBaseline> {
  const { observer, inspection } = tested;
  const required = tested.resources.filter(
    (resource) => tested.running.includes(resource) || (resources.includes(resource) && !resource.skipReason),
  );
  const timeoutScale = await getObserverTimeoutScale(tested.context);
  const limits = Object.fromEntries(Object.entries(shortLimits).map(([name, ms]) => [name, ms * timeoutScale]));
  tested.healthySince = undefined;
  const recordHealth = async (overrides: Partial<PeriodTimeouts>) => {
    const recorder = new HistoryRecorder(tested, undefined, required);
    await recorder.waitUntilStillHealthy(overrides);
    await recorder.collectEvidence();
    return recorder;
  };
  const initial = await recordHealth({ ...limits, steadyMs: inspection.stabilityWindowMs });
  if (checkHistory(initial.history).length > 0) return { history: initial.history, violations: [] };
  tested.running = required;
  const violations = await observer.discoverEndpoints(required, initial.lastSample);
  // A replica may have to catch up again, as after a snapshot.
  const { history } = await recordHealth(observer.expectations.some((item) => item.needsSuccessor) ? {} : limits);
  const unmet = checkHistory(history);
  if (unmet.length === 0 || unmet.some(({ type }) => type !== 'no-promotable-replica')) return { history, violations };

  // Some agents set promotion scores only once the primary has failed, so it takes a fault to tell.
  observer.expectations = observer.expectations.map((expectation) =>
    unmet.some(({ resource }) => resource === expectation.id) ? { ...expectation, needsSuccessor: false } : expectation,
  );
  const blindSpots = unmet.map(({ resource = '' }): Violation => ({
    type: 'blind-spot',
    resource,
    detail: `no ${resource} replica has a promotion score, so lab cannot tell when it is ready to fail over`,
  }));
  return { history: (await recordHealth(limits)).history, violations: [...violations, ...blindSpots] };
}

import type { ClusterSample, FailoverRule, FaultHistory, ObservationPeriod } from '../history/fault-history.ts';
import {
  getSampleBeforeFault,
  isInFenceHistory,
  isReportedAsFenced,
  listGuestsHoldingResource,
  listGuestsThatLostPower,
  takeTrailingSamples,
  getFaultPeriod,
} from '../history/samples.ts';
import { findFailoverViolations, toUnhealthyViolation } from './expected-state.ts';
import type { Violation } from '../history/violation.ts';

/* The reaction that is expected while a fault is active: the cluster detects it, fences if needed, and fails over. */

/** Checks whether the cluster had detected the fault by the time of a sample. */
export function hasDetectedFault(
  history: FaultHistory,
  { detectedBy }: FailoverRule,
  period: ObservationPeriod,
  sample: ClusterSample,
): boolean {
  if (detectedBy === 'immediate') return true;
  const reports = period.samples.filter(({ at }) => at <= sample.at).map(({ reported }) => reported);
  const wasFenced = (guest: string) => isInFenceHistory(history, sample, guest);
  if (detectedBy === 'node-loss')
    return reports.some(({ lost }) => lost.length > 0) || Object.keys(sample.guests).some(wasFenced);
  const isNew = (failure: string) => !getSampleBeforeFault(history)?.reported.failed.includes(failure);
  return period.failures.length > 0 || reports.some(({ failed }) => failed.some(isNew));
}

/** The cluster must register the fencing and carry on with all other nodes. The fenced node may already be back. */
function findFencingViolations(
  history: FaultHistory,
  { fencingCandidates }: FailoverRule,
  { samples }: ObservationPeriod,
  sample: ClusterSample,
): readonly Violation[] {
  if (!fencingCandidates) return [];
  const [node] = listGuestsThatLostPower(history, sample);
  if (node === undefined && fencingCandidates.length > 0) return [{ type: 'fencing', detail: 'no node was fenced' }];
  if (node !== undefined && !samples.some((other) => other.at <= sample.at && isReportedAsFenced(history, other, node)))
    return [{ type: 'fencing', node, detail: `the cluster does not know that ${node} was fenced` }];
  const { lost, obstacles } = sample.reported;
  const absent = lost.filter((guest) => guest !== node).map((guest) => `${guest} is not online`);
  return [...absent, ...obstacles].map((detail) => toUnhealthyViolation(sample, detail));
}

/** Returns the parts of the expected reaction that are still missing in a sample. */
export function findReactionViolations(
  history: FaultHistory,
  rule: FailoverRule,
  period: ObservationPeriod,
  sample: ClusterSample,
): readonly Violation[] {
  if (rule.reaction === 'may-move') return [];
  // A clone is running elsewhere anyway, so it only counts as surviving once the cluster has handled the fault.
  const undetected: Violation = { type: 'undetected', ms: sample.at - period.at };
  return [
    ...(hasDetectedFault(history, rule, period, sample) ? [] : [undetected]),
    ...findFencingViolations(history, rule, period, sample),
    ...findFailoverViolations(history, rule, sample),
  ];
}

/**
 * Returns the time from the fault until the affected resources were active and reachable in their final location.
 * @returns undefined if the history has no fault, or no reaction was required
 */
export function computeFailoverMs(history: FaultHistory): number | undefined {
  const { rule } = history;
  const period = getFaultPeriod(history);
  const last = period?.samples.at(-1);
  if (!rule || rule.reaction === 'may-move' || !period || !last) return undefined;
  const isBack = (sample: ClusterSample, id: string) =>
    String(listGuestsHoldingResource(sample, id)) === String(listGuestsHoldingResource(last, id)) &&
    !sample.refusals.some(({ resources }) => resources.includes(id));
  const [first] = takeTrailingSamples(
    period.samples,
    (sample) =>
      hasDetectedFault(history, rule, period, sample) && rule.affectedResources.every((id) => isBack(sample, id)),
  );
  return first && first.at - period.at;
}

import type { ClusterSample, FaultHistory, ObservationPeriod, RecoveryAction } from '../history/fault-history.ts';
import {
  getSpanMs,
  listGuestsByPowerState,
  listGuestsHoldingResource,
  takeTrailingSamples,
} from '../history/samples.ts';
import { checkSplitBrain, findSplitBrains } from './checkers/split-brain.ts';
import { findAvailabilityViolations, findHealthViolations, findRecoveryBlockers } from './expected-state.ts';
import { findReactionViolations, hasDetectedFault } from './fault-reaction.ts';
import { listPrimariesToRejoin } from './rejoin.ts';
import type { Violation } from '../history/violation.ts';

/**
 * - `pending`: more samples are needed.
 * - `settled`: the cluster is steadily in the expected state, or is waiting for `recoveryAction`.
 * - `stuck`: it is not in the expected state, and further waiting is pointless.
 */
export type PeriodProgress =
  | { readonly state: 'pending' }
  | { readonly state: 'settled'; readonly recoveryAction?: RecoveryAction }
  | { readonly state: 'stuck'; readonly violations: readonly Violation[] };

/** Allows for before, during and after the fault, plus six recovery actions. Late fencing may undo a recovery. */
const maxPeriods = 9;

const getActiveRule = ({ rule }: FaultHistory, { after }: ObservationPeriod) => (after === 'fault' ? rule : undefined);

const listPlacements = ({ expectations }: FaultHistory, sample: ClusterSample) =>
  expectations.map(({ id }) => listGuestsHoldingResource(sample, id));

/** Determines whether the cluster has finished reacting to the action that began a period. */
export function assessPeriod(history: FaultHistory, period: ObservationPeriod): PeriodProgress {
  const { limits } = period;
  const last = period.samples.at(-1);
  if (!last) return { state: 'pending' };

  const recoveryAction = getRecoveryAction(history, period, last);
  const steadySamples = listSteadySamples(history, period);
  if (steadySamples.length > 1 && getSpanMs(steadySamples) >= limits.steadyMs)
    return { state: 'settled', recoveryAction };

  const violations = selectExpectedState(history, period, recoveryAction)(last);
  // A blocked recovery ends the history, so this is the last chance to check the services.
  const remaining = recoveryAction ? findAvailabilityViolations(history, last) : violations;
  if (last.at - period.at > limits.maxBusyMs)
    return { state: 'stuck', violations: remaining.length > 0 ? remaining : [{ type: 'unstable' }] };
  const isStuck =
    violations.length > 0 && getIdleMs(history, period, last) > getIdleTimeoutMs(history, period, last, violations);
  return isStuck ? { state: 'stuck', violations: remaining } : { state: 'pending' };
}

/** Returns the samples at the end of a period that all show the same, expected state. */
export function listSteadySamples(history: FaultHistory, period: ObservationPeriod): readonly ClusterSample[] {
  const last = period.samples.at(-1);
  if (!last) return [];
  const findViolations = selectExpectedState(history, period, getRecoveryAction(history, period, last));
  const finalFingerprint = getFingerprint(history, period, last);
  return takeTrailingSamples(
    period.samples,
    (sample) => findViolations(sample).length === 0 && getFingerprint(history, period, sample) === finalFingerprint,
  );
}

/**
 * Returns when the cluster entered its final state in a history, even if it is stuck in the wrong state.
 * @returns epoch milliseconds, or undefined if the last period has no samples
 */
export function getSettledAt(history: FaultHistory): number | undefined {
  const period = history.periods.at(-1);
  const last = period?.samples.at(-1);
  if (!period || !last) return undefined;
  // Any state is the expected one if the service need not react.
  if (getActiveRule(history, period)?.reaction === 'may-move') return last.at;
  return listSteadySamples(history, period)[0]?.at ?? last.at - getIdleMs(history, period, last);
}

/** Checks whether the cluster is in the expected state at the end of a history, whatever happened on the way. */
export function hasConverged(history: FaultHistory): boolean {
  const period = history.periods.at(-1);
  if (!period || period.error !== undefined) return false;
  const progress = assessPeriod(history, period);
  return progress.state === 'settled' && !progress.recoveryAction;
}

/** Returns a function that compares a sample with the state in which the period should end. */
function selectExpectedState(
  history: FaultHistory,
  period: ObservationPeriod,
  recoveryAction: RecoveryAction | undefined,
): (sample: ClusterSample) => readonly Violation[] {
  const rule = getActiveRule(history, period);
  if (rule) {
    // A suspected split-brain needs more samples. A proven one may last as long as the fault, so wait only until a
    // stale leader would have stepped down.
    const isLasting = checkSplitBrain(history, period).length > 0 && !mayStillStepDown(history, period);
    return (sample) => [
      ...findReactionViolations(history, rule, period, sample),
      ...(isLasting ? [] : findSplitBrains(history, sample)),
    ];
  }
  if (recoveryAction) return (sample) => findRecoveryBlockers(history, sample);
  // If a node could not be brought back, the remaining nodes must still provide the services.
  if (period.error !== undefined) return (sample) => findAvailabilityViolations(history, sample);
  return (sample) => findHealthViolations(history, sample);
}

function mayStillStepDown(history: FaultHistory, { samples, limits }: ObservationPeriod): boolean {
  const first = samples.findIndex((sample) => findSplitBrains(history, sample).length > 0);
  return getSpanMs(samples.slice(first)) < (limits.staleLeaderMs ?? 0);
}

/** Serialises what must stay constant for the expected state to count as steady. */
function getFingerprint(history: FaultHistory, period: ObservationPeriod, sample: ClusterSample): string | undefined {
  const rule = getActiveRule(history, period);
  // With no active fault, the failure list must be stable too: a crashing server may be up in every sample.
  if (!rule) return JSON.stringify([listPlacements(history, sample), sample.reported.failed]);
  // A resource that is not required to move may also move back and forth.
  return rule.reaction === 'may-move' ? undefined : JSON.stringify(listPlacements(history, sample));
}

/** The stack is started only for clusters that use fencing. Any other service must start by itself. */
function getRecoveryAction(
  history: FaultHistory,
  period: ObservationPeriod,
  sample: ClusterSample,
): RecoveryAction | undefined {
  const { fences, canRejoin, periods } = history;
  if (period.after === 'setup' || period.after === 'fault') return undefined;
  if (period.error !== undefined || periods.indexOf(period) + 1 >= maxPeriods) return undefined;
  if (listGuestsByPowerState(sample, 'off').length > 0) return 'boot';
  const hasRejoined = periods.slice(0, periods.indexOf(period) + 1).some(({ after }) => after === 'rejoin');
  if (canRejoin && !hasRejoined && listPrimariesToRejoin(history, sample).length > 0) return 'rejoin';
  return fences && Object.keys(sample.reported.out).length > 0 ? 'start' : undefined;
}

/** Returns how long the cluster has done nothing. Messages are ignored, as they may contain times. */
function getIdleMs(history: FaultHistory, { samples }: ObservationPeriod, last: ClusterSample): number {
  const serialize = (sample: ClusterSample) =>
    JSON.stringify([
      listPlacements(history, sample),
      Object.values(sample.guests).map(({ power }) => power),
      sample.reported.lost,
      sample.reported.unclean,
      Object.keys(sample.reported.out),
    ]);
  const finalState = serialize(last);
  const isBusy = (sample: ClusterSample) =>
    sample.reported.isBusy || listGuestsByPowerState(sample, 'booting').length > 0;
  return getSpanMs(takeTrailingSamples(samples, (sample) => !isBusy(sample) && serialize(sample) === finalState));
}

/** Returns how long an idle cluster is given to resolve these violations. */
function getIdleTimeoutMs(
  history: FaultHistory,
  period: ObservationPeriod,
  last: ClusterSample,
  violations: readonly Violation[],
): number {
  const { reactionTimeoutMs, responseTimeoutMs, startMs } = period.limits;
  const rule = getActiveRule(history, period);
  let reactionMs = reactionTimeoutMs;
  if (rule && !hasDetectedFault(history, rule, period, last)) reactionMs += rule.detectionTimeoutMs;
  if (!rule && Object.keys(last.reported.out).length > 0) reactionMs = startMs;
  // The health check may be waiting for a resync.
  if (last.failedHealthChecks?.length && last.reported.troubles.length === 0)
    return Math.max(reactionMs, 3 * responseTimeoutMs);
  // An agent may need one monitor to notice a replica, and another to see that it has caught up.
  if (violations.every(({ type }) => type === 'no-promotable-replica'))
    return Math.max(2 * reactionTimeoutMs, responseTimeoutMs);
  // Slow guests, servers and replicas make progress that the cluster does not show.
  const mayBeSlow =
    listGuestsByPowerState(last, 'unknown').length > 0 ||
    last.refusals.length > 0 ||
    Boolean(last.disconnectedReplicas?.length);
  return mayBeSlow ? Math.max(reactionMs, responseTimeoutMs) : reactionMs;
}

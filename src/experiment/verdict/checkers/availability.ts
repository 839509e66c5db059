import type { FaultHistory } from '../../history/fault-history.ts';
import { isFaultActive, getFaultPeriod, getClearedAt, findFailback } from '../../history/samples.ts';
import { type RequestStream, listRequestStreams, minSteadySuccesses } from '../../history/requests.ts';
import { type Outage, countOutageRequests, listOutages } from '../outages.ts';
import { sortByDuration, getDurationMs, getCoveredMs } from '../../../util/time-span.ts';
import type { Violation } from '../../history/violation.ts';
import { findTypicalError } from '../typical-error.ts';
import { assessFlapping, getFlappingAllowanceMs } from '../flapping.ts';

/**
 * Checks whether it is up to the clients to avoid the faulty node, so that their failures say nothing about the
 * service. Without Pacemaker, they pick a node themselves unless there is a virtual IP. Even then, nothing fences a
 * node that is cut off from its peers, and it is right not to serve.
 */
const canChooseFaultyNode = ({ fences, hasVirtualIp, rule }: FaultHistory): boolean =>
  !fences && (!hasVirtualIp || rule?.reaction === 'one-side-wins' || rule?.sparesCluster === true);

/**
 * Returns the `excusedUntil` of `listOutages`. If the clients can choose the faulty node, or the fault drops packets
 * at random, some requests may fail until the cluster has recovered.
 */
export function getExcusedUntil(history: FaultHistory): number {
  if (!canChooseFaultyNode(history) && history.rule?.reaction !== 'may-move') return -Infinity;
  const recoveredAt = isFaultActive(history) ? undefined : history.periods.at(-1)?.samples.at(-1)?.at;
  return recoveredAt ?? Infinity;
}

/** Checks whether an outage was still going on when the fault was cleared, although the cluster had failed over. */
function outlastsFailover(history: FaultHistory, { from, to }: Outage): boolean {
  const { hasReadFailed, samples = [] } = getFaultPeriod(history) ?? {};
  // The clients read their data only once the cluster has completed the failover.
  const failedOverAt = hasReadFailed === undefined ? undefined : samples.at(-1)?.at;
  return failedOverAt !== undefined && from <= failedOverAt && to > getClearedAt(history);
}

/** Returns the longest of a stream's outages that the service may not have. */
const findExcessiveOutage = (history: FaultHistory, stream: RequestStream, excusedUntil?: number) =>
  sortByDuration(listOutages(stream, excusedUntil)).find(
    (outage) => getDurationMs(outage) > stream.maxDowntimeMs || outlastsFailover(history, outage),
  );

type AvailabilityViolation = Violation<'downtime' | 'failing-requests' | 'faulty-node-errors'>;

function checkStream(history: FaultHistory, stream: RequestStream): AvailabilityViolation | undefined {
  const describe = (outage: Outage) => ({
    ms: getDurationMs(outage),
    neverRecovered: outage.neverRecovered || undefined,
    error: findTypicalError(stream.requests, outage.to),
  });
  const outage = findExcessiveOutage(history, stream, getExcusedUntil(history));
  if (!outage) {
    const excused = canChooseFaultyNode(history) ? findExcessiveOutage(history, stream) : undefined;
    return excused && { type: 'faulty-node-errors', ...describe(excused), ...countOutageRequests(stream, excused) };
  }
  const { name, maxDowntimeMs: limitMs } = stream;
  const common = { ...describe(outage), persists: outage.isOngoing && !isFaultActive(history) };
  if (outage.gaps.some((gap) => getDurationMs(gap) > limitMs))
    return { type: 'downtime', ...common, limitMs, endpoints: history.probe && [name] };
  const phase = history.rule && (outage.from < getClearedAt(history) ? 'fault' : 'recovery');
  return { type: 'failing-requests', ...common, ...countOutageRequests(stream, outage), phase };
}

/** Checks that each stream recovered in time. The worst comes first. */
export function checkAvailability(history: FaultHistory): readonly Violation[] {
  const streams = listRequestStreams(history);
  const violations = streams.flatMap((stream) => {
    const violation = checkStream(history, stream);
    return violation ? { ...violation, stream: streams.length > 1 ? stream.name : undefined } : [];
  });
  const canRead = !violations.some(({ type, stream }) => type === 'downtime' && stream === 'reads');
  return violations
    .map((item) =>
      item.type === 'downtime' && item.stream === 'writes' && canRead ? { ...item, isReadOnly: true as const } : item,
    )
    .sort((a, b) => b.ms - a.ms);
}

/** Checks that no stream kept going down. */
export function checkFlapping(history: FaultHistory): readonly Violation[] {
  const streams = listRequestStreams(history);
  const conditions = { excusedUntil: getExcusedUntil(history), faults: history.possibleFaults };
  const violations = streams.flatMap((stream): readonly Violation<'flapping'>[] => {
    const { excessiveOutages: outages, hasStopped } = assessFlapping(stream, conditions);
    const [first, last] = [outages[0], outages.at(-1)];
    if (!first || !last) return [];
    return [
      {
        type: 'flapping',
        stream: streams.length > 1 ? stream.name : undefined,
        outages: outages.length,
        ms: last.to - first.from,
        neverRecovered: last.neverRecovered || undefined,
        downtimeMs: getCoveredMs(outages),
        allowanceMs: getFlappingAllowanceMs(stream.maxDowntimeMs),
        error: findTypicalError(stream.requests, last.to),
        persists: !hasStopped && !isFaultActive(history),
      },
    ];
  });
  return violations.toSorted((a, b) => b.downtimeMs - a.downtimeMs);
}

/**
 * Checks whether enough requests have been sent to judge a cluster that has settled: every stream is steady, or one
 * has been down or flapping for too long. After the recovery, the limits start anew, to show whether the failures
 * persist.
 * @param settledAt - in epoch milliseconds. Earlier successes may have come from a node that has failed since
 */
export function canJudgeAvailability(history: FaultHistory, settledAt: number): boolean {
  const excusedUntil = getExcusedUntil(history);
  const countsFrom = isFaultActive(history) ? -Infinity : settledAt;
  const streams = listRequestStreams(history).map((stream) => ({
    ...stream,
    outages: listOutages(stream, excusedUntil),
    flapping: assessFlapping(stream, { excusedUntil, countsFrom, failback: findFailback(history) }),
  }));
  // Successes count only after the period in which failures are tolerated, since they must prove a full recovery.
  const successesFrom = Number.isFinite(excusedUntil) ? Math.max(settledAt, excusedUntil) : settledAt;
  const isSteady = ({ requests, outages, flapping }: (typeof streams)[number]) => {
    const successes = requests.filter(({ from, answered }) => answered && from >= successesFrom).length;
    return successes >= minSteadySuccesses && !outages.some(({ isOngoing }) => isOngoing) && flapping.hasStopped;
  };
  const isDown = ({ outages, maxDowntimeMs }: (typeof streams)[number]) =>
    outages.some(({ from, to }) => to - Math.max(from, countsFrom) > maxDowntimeMs);
  const isFlapping = ({ flapping }: (typeof streams)[number]) => flapping.excessiveOutages.length > 0;
  return streams.every(isSteady) || streams.some(isDown) || streams.some(isFlapping);
}

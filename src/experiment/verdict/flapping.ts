import { type TimeSpan, getDurationMs, overlaps } from '../../util/time-span.ts';
import type { PossibleFault } from '../history/fault-history.ts';
import { type RequestStream, minSteadySuccesses } from '../history/requests.ts';
import { type Outage, getMedianLatencyMs, listOutages } from './outages.ts';

/*
 * The definition of flapping: outages that keep coming back, although each of them may be within the limit. It adds up
 * time instead of counting outages, because one more failure can merge two outages, and must not improve the verdict.
 */

/** A fault may cause a failover and a failback. */
const outagesPerFault = 2;

/** Uptime between two outages is as bad as downtime if it is shorter than this share of the downtime limit. */
const briefUptimeShare = 1 / 3;

/** Fewer failures are stray errors, not a service that went down. */
const minFailures = 3;

/** A service that hangs is down too, even if it answers in the end. A service that is always slow is not. */
const minHang = { ms: 3000, medians: 10 };

/** A service that went down repeatedly has stopped doing so once it stays up this many times as long as before. */
const uptimeFactor = 1.5;

/** The number of most recent uptimes that this is compared with. */
const recentUptimeCount = 3;

/** What one stream's outages amount to. */
export interface FlappingAssessment {
  /** The outages after the first fault that caused more than a failover and a failback may. Empty if none did. */
  readonly excessiveOutages: readonly Outage[];
  /** Whether the service has stayed up long enough to show that no further outage follows. */
  readonly hasStopped: boolean;
}

/** Returns the outages in which the service was really down. While failures are excused, that takes more of them. */
function listSubstantialOutages(stream: RequestStream, excusedUntil: number): readonly Outage[] {
  const minHangMs = Math.max(minHang.ms, minHang.medians * getMedianLatencyMs(stream.requests));
  return listOutages(stream, excusedUntil).filter((outage) =>
    outage.to <= excusedUntil
      ? outage.failures >= minSteadySuccesses
      : outage.failures >= minFailures || getDurationMs(outage) >= minHangMs,
  );
}

const listUptimesMs = (outages: readonly TimeSpan[]): readonly number[] =>
  outages.slice(1).map(({ from }, n) => from - (outages[n]?.to ?? from));

/** A command that runs more often than this for each outage is not what causes them. */
const maxRunsPerOutage = 2;

/** Returns the runs that count as faults. Of a poll, only the first one does. */
function listFaultTimes({ times, mayBePoll }: PossibleFault, outages: readonly TimeSpan[]): readonly number[] {
  const [first = 0, last = 0] = [times[0], times.at(-1)];
  const meanwhile = outages.filter(({ from, to }) => to > first && from < last).length;
  // The last run's outage may start after it.
  return mayBePoll && times.length > maxRunsPerOutage * (meanwhile + 1) ? [first] : times;
}

/** The times that decide which outages count towards flapping. All are in epoch milliseconds. */
interface FlappingConditions {
  /** See `listOutages`. */
  readonly excusedUntil: number;
  /** The outages that end after each of these faults have an allowance of their own. */
  readonly faults?: readonly PossibleFault[];
  /** Outages that ended earlier are never excessive. */
  readonly countsFrom?: number;
  /** When the service was moving back to a repaired node. Such an outage is no reason to expect another. */
  readonly failback?: TimeSpan;
}

/** Returns the downtime and brief uptime that one fault may cause. */
export const getFlappingAllowanceMs = (maxDowntimeMs: number): number =>
  (outagesPerFault + (outagesPerFault - 1) * briefUptimeShare) * maxDowntimeMs;

/** Decides whether a stream flaps. */
export function assessFlapping(stream: RequestStream, conditions: FlappingConditions): FlappingAssessment {
  const { excusedUntil, faults = [], countsFrom = -Infinity, failback } = conditions;
  const { requests, maxDowntimeMs: limitMs } = stream;
  const briefMs = briefUptimeShare * limitMs;
  const exceedsAllowance = (spans: readonly TimeSpan[]) => {
    // An outage over the limit is a violation of its own, which the user may have accepted.
    const downtimes = spans.map((span) => Math.min(getDurationMs(span), limitMs));
    const costs = [...downtimes, ...listUptimesMs(spans).filter((ms) => ms < briefMs)];
    return costs.reduce((sum, ms) => sum + ms, 0) > getFlappingAllowanceMs(limitMs);
  };
  const outages = listSubstantialOutages(stream, excusedUntil);
  const maxWatchMs = exceedsAllowance(outages) ? limitMs : briefMs;
  const last = outages.at(-1);
  const isFailback = outages.length <= outagesPerFault && failback && last && overlaps(failback, last);
  const recent = isFailback ? [] : outages.slice(-recentUptimeCount - 1);
  const uptimes = listUptimesMs(recent).filter((ms) => ms < maxWatchMs);
  const watchMs = Math.min(maxWatchMs, uptimeFactor * Math.max(0, ...uptimes));
  const faultTimes = faults.flatMap((fault) => listFaultTimes(fault, outages)).toSorted((a, b) => a - b);
  const byFault = Map.groupBy(
    outages.filter(({ to }) => to > countsFrom),
    ({ to }) => faultTimes.findLast((at) => at < to),
  );
  return {
    excessiveOutages: [...byFault.values()].find(exceedsAllowance) ?? [],
    hasStopped: (requests.at(-1)?.to ?? 0) - (last?.to ?? -Infinity) >= watchMs,
  };
}

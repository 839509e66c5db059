import { type TimeSpan, getDurationMs } from '../../util/time-span.ts';
import { type TimedRequest, type RequestStream, minSteadySuccesses } from '../history/requests.ts';

/* The definition of availability. Every verdict and figure about requests comes from `listOutages`. */

/** A time in which one stream was unavailable: from its first failure until it was steady again. */
export interface Outage extends TimeSpan {
  /** The parts in which no request was answered. There are several if some requests succeeded. */
  readonly gaps: readonly TimeSpan[];
  /** How many requests failed. 0 for a slow response. */
  readonly failures: number;
  /** Set if the requests end before the service is steady again. */
  readonly isOngoing: boolean;
  /** Set if requests were still failing, all or some of them, at their end. Its length is then a lower bound. */
  readonly neverRecovered: boolean;
}

/**
 * To be steady after a failure, a service must answer `minSteadySuccesses` requests in a row and stay up this long: a
 * flapping service is up for a moment between its failures. A long outage needs a share of its own length instead,
 * because random failures leave long runs of successes by chance.
 */
const minUptime = { ms: 2000, share: 0.2 };

/** The wait for one response. `failures` counts the failed requests that started since the previous response. */
interface ResponseGap extends TimeSpan {
  readonly failures: number;
}

/**
 * Returns a gap for each response, and one for any failures after the last. A gap starts with the first request that
 * had to wait. Both of its ends lag by up to one request interval, so the errors cancel out on average.
 */
function listResponseGaps(requests: readonly TimedRequest[]): readonly ResponseGap[] {
  const starts = requests.map(({ from }) => from).sort((a, b) => a - b);
  const failures = requests.flatMap(({ from, answered }) => (answered ? [] : from)).sort((a, b) => a - b);
  const gaps: ResponseGap[] = [];
  let lastResponseAt = -Infinity;
  // The first request that no response has overtaken, and the first failure that belongs to no gap yet.
  let waiting = 0;
  let failure = 0;
  const getGapStart = () => Math.max(lastResponseAt, starts[waiting] ?? Infinity);
  for (const { from, to } of requests.filter(({ answered }) => answered)) {
    const firstFailure = failure;
    while ((failures[failure] ?? Infinity) < to) failure++;
    gaps.push({ from: Math.min(getGapStart(), to), to, failures: failure - firstFailure });
    lastResponseAt = to;
    while ((starts[waiting] ?? Infinity) <= from) waiting++;
  }
  const end = requests.at(-1)?.to ?? 0;
  if (failure < failures.length)
    gaps.push({ from: Math.min(getGapStart(), end), to: end, failures: failures.length - failure });
  return gaps;
}

/** Returns how long each response took, fastest first. */
const listLatenciesMs = (requests: readonly TimedRequest[]): readonly number[] =>
  requests.flatMap(({ from, to, answered }) => (answered ? to - from : [])).sort((a, b) => a - b);

/** Returns how long a response typically takes, or 0 if there was none. */
export function getMedianLatencyMs(requests: readonly TimedRequest[]): number {
  const latencies = listLatenciesMs(requests);
  return latencies[Math.floor(latencies.length / 2)] ?? 0;
}

/**
 * Returns how long a response may take before it counts as an outage: ten times the median, 0.25 s to 1 s. A client
 * that is always slow, such as a large read, may take three times as long as its fastest request.
 */
function getSlowResponseMs(requests: readonly TimedRequest[]): number {
  const [fastestMs = 0] = listLatenciesMs(requests);
  return Math.max(250, Math.min(1000, 10 * getMedianLatencyMs(requests)), 3 * fastestMs);
}

/**
 * Returns a stream's outages, in order. A slow response is an outage too, but only failures keep one going.
 * @param excusedUntil - until this time, the service is not to blame if only some requests fail, so any response
 *   ends an outage
 */
export function listOutages({ requests, maxDowntimeMs }: RequestStream, excusedUntil = -Infinity): readonly Outage[] {
  const maxWaitMs = Math.min(getSlowResponseMs(requests), maxDowntimeMs);
  const outages: { from: number; to: number; gaps: TimeSpan[]; failures: number }[] = [];
  /** The latest outage with a failure, and the number of responses since its last one. */
  let failed: (typeof outages)[number] | undefined;
  let successes = 0;
  const isSteadyAt = (at: number) =>
    !failed ||
    failed.to <= excusedUntil ||
    (successes >= minSteadySuccesses &&
      at - failed.to >= Math.max(minUptime.ms, minUptime.share * getDurationMs(failed)));

  for (const { failures, ...gap } of listResponseGaps(requests)) {
    const hasFailure = failures > 0;
    if (hasFailure && failed && !isSteadyAt(gap.from)) {
      const slowResponses = outages.splice(outages.lastIndexOf(failed) + 1);
      failed.gaps.push(...slowResponses.flatMap(({ gaps }) => gaps), gap);
      failed.to = gap.to;
      failed.failures += failures;
    } else if (hasFailure || getDurationMs(gap) > maxWaitMs) {
      outages.push({ ...gap, gaps: [gap], failures });
      if (hasFailure) failed = outages.at(-1);
    }
    successes = hasFailure ? 1 : successes + 1;
  }
  const isOver = isSteadyAt(requests.at(-1)?.to ?? 0);
  return outages.map((outage) => {
    const isOngoing = outage === failed && !isOver;
    // After a partial outage, a few responses in a row prove nothing.
    const isAnswering = successes >= minSteadySuccesses || (outage.gaps.length === 1 && requests.at(-1)?.answered);
    return { ...outage, isOngoing, neverRecovered: isOngoing && !isAnswering };
  });
}

/** Counts the requests that started during an outage, and those of them that failed. */
export function countOutageRequests({ requests }: RequestStream, { from, to }: TimeSpan) {
  const started = requests.filter((request) => request.from >= from && request.from <= to);
  return { requests: started.length, failed: started.filter(({ answered }) => !answered).length };
}

import { formatElapsed } from '../../util/text.ts';
import type { TimeSpan } from '../../util/time-span.ts';
import type { HistoryChecker } from '../run/experiment.ts';
import type { TimedRequest } from '../history/requests.ts';

/** Returns how long a response may take before it counts as an outage: ten times the median, 0.25 s to 1 s. */
function getSlowResponseMs(requests: readonly TimedRequest[]): number {
  const latencies = requests.flatMap(({ from, to, answered }) => (answered ? to - from : [])).sort((a, b) => a - b);
  const medianMs = latencies[Math.floor(latencies.length / 2)] ?? 0;
  return Math.min(1000, Math.max(250, 10 * medianMs));
}

/**
 * Returns the intervals in which requests got no response. An outage starts with the first request that had to wait,
 * and ends with the next response. Both lag by up to one request interval, so the errors cancel out on average.
 * @param requests - sorted by end time
 * @param limitMs - the downtime limit. A wait that exceeds it is always an outage
 */
export function listOutages(requests: readonly TimedRequest[], limitMs = Infinity): readonly TimeSpan[] {
  const maxWaitMs = Math.min(getSlowResponseMs(requests), limitMs);
  const outages: TimeSpan[] = [];
  // Going backwards, this is the earliest start of the requests that had not ended yet.
  let earliestStart = Infinity;
  let end = requests.at(-1)?.to ?? 0;
  let latestFailedStart = -Infinity;
  const addOutage = (lastAnswerAt: number) => {
    const from = Math.max(lastAnswerAt, earliestStart);
    // A request from an earlier outage may time out after the recovery.
    const hasFailure = latestFailedStart >= lastAnswerAt;
    if (end - from > (hasFailure ? 0 : maxWaitMs)) outages.push({ from, to: end });
  };
  for (const { from, to, answered } of requests.toReversed()) {
    if (answered) {
      addOutage(to);
      end = to;
    }
    latestFailedStart = answered ? -Infinity : Math.max(latestFailedStart, from);
    earliestStart = Math.min(earliestStart, from);
  }
  addOutage(0);
  return outages.toReversed();
}

/** Returns the length of the longest outage, or 0 if there was none. */
export const getLongestOutageMs = (requests: readonly TimedRequest[], limitMs?: number): number =>
  listOutages(requests, limitMs).reduce((longest, { from, to }) => Math.max(longest, to - from), 0);

/**
 * Creates a checker that verifies that the service recovers in time.
 * @param maxDowntimeMs - the longest acceptable interval in which no client receives a response
 */
export const createDowntimeChecker =
  (maxDowntimeMs: number): HistoryChecker =>
  (operations) => {
    const longest = getLongestOutageMs(operations, maxDowntimeMs);
    const violations: string[] = [];
    if (longest > maxDowntimeMs)
      violations.push(
        `no answer for ${formatElapsed(longest)}, ` +
          `which exceeds the maximum downtime of ${formatElapsed(maxDowntimeMs)}`,
      );
    // Without the final read, lost writes would go undetected.
    if (!operations.at(-1)?.answered) violations.push('the final read request failed');
    return violations;
  };

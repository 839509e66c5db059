import type { TimeSpan } from '../../../util/time-span.ts';
import type { TimedRequest } from '../../history/requests.ts';

/**
 * A stretch of requests in which failures keep recurring. It starts at the first success after the first failure,
 * so it excludes a total outage before that, and it ends with the last failure.
 */
export interface ErrorBurst extends TimeSpan {
  readonly requests: number;
  readonly failed: number;
  /** Set if too few requests have succeeded since to show that the service has recovered. */
  readonly isOngoing: boolean;
}

/** So many requests must succeed in a row. A round-robin balancer reaches a dead backend within that many. */
const minSuccesses = 10;

/** Random failures leave runs of successes by chance, so the final run must be much longer than any before it. */
const runLengthFactor = 3;

/** Finds the periods in which some requests succeeded, but others kept failing. */
export function listErrorBursts(requests: readonly TimedRequest[]): readonly ErrorBurst[] {
  const bursts: ErrorBurst[] = [];
  /** The requests since the first failure of the current burst. */
  let current: TimedRequest[] = [];
  let run = 0;
  let longestRun = 0;
  for (const request of requests.toSorted((a, b) => a.from - b.from)) {
    if (request.answered && current.length === 0) continue;
    current.push(request);
    if (!request.answered) longestRun = Math.max(longestRun, run);
    run = request.answered ? run + 1 : 0;
    if (run < Math.max(minSuccesses, runLengthFactor * longestRun)) continue;
    bursts.push(summarizeBurst(current, false));
    [current, run, longestRun] = [[], 0, 0];
  }
  return current.length > 0 ? [...bursts, summarizeBurst(current, true)] : bursts;
}

/** @param requests - sorted by start time, beginning with a failure */
function summarizeBurst(requests: readonly TimedRequest[], isOngoing: boolean): ErrorBurst {
  const lastFailure = requests.findLastIndex(({ answered }) => !answered);
  const firstSuccess = requests.findIndex(({ answered }) => answered);
  const mixed = firstSuccess < 0 ? [] : requests.slice(firstSuccess, lastFailure + 1);
  const to = requests[lastFailure]?.from ?? 0;
  const failed = mixed.filter(({ answered }) => !answered).length;
  return { from: mixed[0]?.to ?? to, to, requests: mixed.length, failed, isOngoing };
}

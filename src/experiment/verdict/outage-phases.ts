import type { TimeSpan } from '../../util/time-span.ts';
import type { FailoverRule } from '../history/fault-history.ts';
import type { LoggedClusterEvent } from '../history/events.ts';

/** The consecutive parts of an outage, in milliseconds. They add up to its length. */
export interface OutagePhases {
  /** Until the cluster noticed the fault. */
  readonly detectMs?: number;
  /** From then until the cluster confirmed that the node was fenced. */
  readonly fenceMs?: number;
  /** From then until the service responded. This includes stopping, starting and promoting resources. */
  readonly startMs?: number;
}

/** Returns the events at which the cluster detected a fault and confirmed the fencing, if it did. */
export function findPhaseBoundaries({ detectedBy }: FailoverRule, events: readonly LoggedClusterEvent[]) {
  const detectedAs = { immediate: undefined, monitor: 'failed', 'node-loss': 'lost' }[detectedBy];
  return {
    detection: events.find(({ state }) => state === detectedAs),
    fencing: events.find(({ state }) => state === 'fenced'),
  };
}

/**
 * Divides an outage of a Pacemaker service into phases. A phase that was over before the outage began is omitted:
 * an isolated node serves its clients until it is fenced.
 * @param events - from the fault to the end of the outage
 * @returns undefined if the events do not explain the outage, for example because it ended before the cluster acted
 */
export function splitOutage(
  { from, to }: TimeSpan,
  rule: FailoverRule,
  events: readonly LoggedClusterEvent[],
): OutagePhases | undefined {
  const { detection, fencing } = findPhaseBoundaries(rule, events);
  const isExplained = rule.detectedBy === 'immediate' ? rule.recoversWithoutFencing : detection !== undefined;
  if (!isExplained) return undefined;
  const detectedAt = Math.max(from, detection?.at ?? from);
  const fencedAt = Math.max(detectedAt, fencing?.at ?? from);
  const sinceStart = (at: number) => Math.round(at - from);
  const getLength = (start: number, end: number) => sinceStart(end) - sinceStart(start) || undefined;
  return {
    detectMs: getLength(from, detectedAt),
    fenceMs: getLength(detectedAt, fencedAt),
    startMs: getLength(fencedAt, to),
  };
}

import type { ClusterEvent, TimedClusterEvent } from '../history/events.ts';
import type { TimeSpan } from '../../util/time-span.ts';

/** An interval spent in one state, in milliseconds since the test started. */
interface Span extends TimeSpan {
  readonly state: ClusterEvent['state'];
}

/** The successive states of a guest, or of one resource on a guest. */
export interface TimelineLane {
  readonly guest: string;
  /** Undefined if the lane describes the guest itself. */
  readonly resource?: string;
  readonly spans: readonly Span[];
}

/**
 * Groups events into the lanes of a report's timeline.
 * @param events - sorted by time, in milliseconds since the test started
 * @param end - when the test ended
 */
export function buildTimelineLanes(
  guests: readonly string[],
  events: readonly TimedClusterEvent[],
  end: number,
): readonly TimelineLane[] {
  const lanes = new Map<string, { guest: string; resource?: string; spans: Span[] }>();
  for (const { at, guest, resource, state } of events) {
    const key = `${resource ?? ''} ${guest}`;
    const lane = lanes.get(key) ?? { guest, resource, spans: [] };
    lanes.set(key, lane);
    const last = lane.spans.pop();
    if (last) lane.spans.push({ ...last, to: at });
    lane.spans.push({ from: at, to: end, state });
  }
  return [...lanes.values()]
    .map((lane) => ({ ...lane, spans: lane.spans.filter(({ state }) => state !== 'stopped') }))
    .filter(({ resource, spans }) => resource === undefined || spans.length > 0)
    .sort(
      (a, b) => (a.resource ?? '').localeCompare(b.resource ?? '') || guests.indexOf(a.guest) - guests.indexOf(b.guest),
    );
}

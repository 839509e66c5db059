/** An interval in milliseconds. */
export interface TimeSpan {
  readonly from: number;
  readonly to: number;
}

/** Adds `ms` to both ends of each span, and rounds them to whole milliseconds. */
export const shiftSpans = <T extends TimeSpan>(spans: readonly T[], ms: number): T[] =>
  spans.map((span) => ({ ...span, from: Math.round(span.from + ms), to: Math.round(span.to + ms) }));

/** Returns a span's length in milliseconds. */
export const getDurationMs = ({ from, to }: TimeSpan): number => to - from;

/** Sorts spans by length, longest first. */
export const sortByDuration = <T extends TimeSpan>(spans: readonly T[]): T[] =>
  spans.toSorted((a, b) => getDurationMs(b) - getDurationMs(a));

/** Returns the time that at least one of the spans covers, in milliseconds. */
export function getCoveredMs(spans: readonly TimeSpan[]): number {
  let total = 0;
  let end = -Infinity;
  for (const { from, to } of spans.toSorted((a, b) => a.from - b.from)) {
    total += Math.max(0, to - Math.max(from, end));
    end = Math.max(end, to);
  }
  return total;
}

/** Whether two spans have a moment in common. */
export const overlaps = (a: TimeSpan, b: TimeSpan): boolean => a.from <= b.to && b.from <= a.to;

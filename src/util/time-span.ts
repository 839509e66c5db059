/** An interval in milliseconds. */
export interface TimeSpan {
  readonly from: number;
  readonly to: number;
}

/** Adds `ms` to both ends of each span, and rounds them to whole milliseconds. */
export const shiftSpans = <T extends TimeSpan>(spans: readonly T[], ms: number): T[] =>
  spans.map((span) => ({ ...span, from: Math.round(span.from + ms), to: Math.round(span.to + ms) }));

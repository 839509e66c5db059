import type { TimeRange } from './time-scale.ts';

/** Formats a time range in milliseconds as a URL fragment: `#1000-4500`. */
export const formatRangeUrlHash = ({ from, to }: TimeRange) => `#${Math.floor(from)}-${Math.ceil(to)}`;

/** Formats a verdict's index as a URL fragment: `#verdict-3`. */
export const formatVerdictUrlHash = (index: number) => `#verdict-${index}`;

/** Returns the verdict index in a URL fragment such as `#verdict-3`, or -1 if there is none. */
export const parseVerdictUrlHash = (hash: string): number => Number(/^#verdict-(\d+)$/.exec(hash)?.[1] ?? -1);

/** Returns the time range in a URL fragment, or undefined if there is none. */
export function parseRangeUrlHash(hash: string, fullRange: TimeRange): TimeRange | undefined {
  const match = /^#(\d+)-(\d+)$/.exec(hash);
  if (!match) return undefined;
  const from = Number(match[1]);
  const to = Math.min(Number(match[2]), Math.ceil(fullRange.to));
  return from < to ? { from, to } : undefined;
}

import type { TimedVerdict } from '../data.ts';
import { reportPalette } from './colours.ts';
import type { TimeRange } from './time-scale.ts';

/** One phase of an outage, or the whole outage if its phases are unknown. */
export interface OutageSegment extends TimeRange {
  readonly title: string;
  readonly colour: string;
  /** Whether a label on this colour must be white. */
  readonly isDark: boolean;
}

/** page.html's legend has the same colours. They also differ in greyscale. */
const phases = [
  { key: 'detectMs', name: 'detection', colour: '#f0b35a', isDark: false },
  { key: 'stopMs', name: 'stop', colour: '#a8642a', isDark: true },
  { key: 'fenceMs', name: 'fencing', colour: '#7d1f1a', isDark: true },
  { key: 'startMs', name: 'start', colour: '#dd6b4d', isDark: true },
] as const;

const formatTitle = (name: string, ms: number) => `${name} ${(ms / 1000).toFixed(1)} s`;

/** Returns a single segment for one of a scenario's outages, without its phases. */
export function toOutageSegment({ from, to }: TimeRange, title = formatTitle('down', to - from)): OutageSegment {
  return { from, to, title, colour: reportPalette.bad, isDark: true };
}

/** Divides a scenario's longest outage into its phases. Empty if it had no outage. */
export function listOutageSegments({ figures, availability }: TimedVerdict): readonly OutageSegment[] {
  const [outage] = availability?.outages ?? [];
  if (!outage) return [];
  const durations = figures?.phases;
  // The table's cell says whether the duration is only a lower bound.
  const downtime = figures?.cells.downtime;
  if (!durations) return [toOutageSegment(outage, downtime && `down ${downtime}`)];
  let to = outage.from;
  return phases.flatMap(({ key, name, colour, isDark }) => {
    const ms = durations[key] ?? 0;
    to += ms;
    return ms > 0 ? { from: to - ms, to, title: formatTitle(name, ms), colour, isDark } : [];
  });
}

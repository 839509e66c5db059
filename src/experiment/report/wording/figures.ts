import { formatElapsed, pluralize } from '../../../util/text.ts';
import type { ScenarioFigures } from '../../verdict/measure.ts';

/** A column of the table that the terminal and the HTML report show. */
export interface FigureColumn {
  readonly title: string;
  /** Returns '' if the figure was not measured. */
  readonly format: (figures: ScenarioFigures) => string;
}

const formatShare = (part?: number, total?: number) =>
  part === undefined || total === undefined ? '' : `${part} of ${total}`;

/** Always uses seconds, which fit the column and are easy to compare. */
const formatDuration = (ms?: number) => (ms === undefined ? '' : `${(ms / 1000).toFixed(1)} s`);

/** Marks the duration of an outage that never ended as a lower bound. */
export const qualifyDuration = (duration: string, neverRecovered?: boolean): string =>
  neverRecovered ? `at least ${duration}` : duration;

/** Like `qualifyDuration`, but short enough for a column. */
const formatDowntimeCell = (ms: number | undefined, { neverRecovered }: ScenarioFigures) =>
  (neverRecovered ? '≥ ' : '') + formatDuration(ms);

export const figureColumns = {
  downtime: { title: 'downtime', format: (figures) => formatDowntimeCell(figures.downtimeMs, figures) },
  stream: { title: 'stream', format: ({ stream = '' }) => stream },
  totalDowntime: { title: 'total downtime', format: (figures) => formatDowntimeCell(figures.totalDowntimeMs, figures) },
  failedRequests: {
    title: 'failed requests',
    format: (figures) => formatShare(figures.failedRequests, figures.requests),
  },
  lostWrites: {
    title: 'lost writes',
    format: (figures) => formatShare(figures.lostWrites, figures.acknowledgedWrites),
  },
  lateWrites: {
    title: 'late writes',
    format: (figures) => formatShare(figures.lateWrites, figures.acknowledgedWrites),
  },
} as const satisfies Record<string, FigureColumn>;

/** Formats the longest outage as `9.9 s`, or as `9.9 s (writes)` if there are several streams. */
export const formatLongestDowntime = ({ downtimeMs, stream, neverRecovered }: ScenarioFigures): string =>
  qualifyDuration(formatDuration(downtimeMs), neverRecovered) + (stream === undefined ? '' : ` (${stream})`);

/** Describes the total downtime if it is at least a second and a tenth more than the longest outage. */
export function describeTotalDowntime(figures: ScenarioFigures): string | undefined {
  const { downtimeMs = 0, totalDowntimeMs = 0, neverRecovered } = figures;
  if (totalDowntimeMs - downtimeMs < Math.max(1000, downtimeMs / 10)) return undefined;
  return `all outages add up to ${qualifyDuration(formatElapsed(totalDowntimeMs), neverRecovered)}`;
}

/** Summarises figures in one sentence. Returns undefined if nothing was measured. */
export function summarizeFigures(figures: ScenarioFigures): string | undefined {
  const { downtimeMs, requests, failedRequests = 0 } = figures;
  if (downtimeMs === undefined) return undefined;
  const parts = [
    requests === undefined ? undefined : `${failedRequests} of ${pluralize(requests, 'request')} failed`,
    `the longest outage was ${formatLongestDowntime(figures)}`,
    describeTotalDowntime(figures),
    describeStarvation(figures),
  ];
  return parts.filter((part) => part !== undefined).join('; ');
}

/** Warns about figures from a starved machine. Returns undefined for any other. */
export const describeStarvation = ({ isStarved, cpuPressure = 0 }: ScenarioFigures): string | undefined =>
  isStarved && `measured on a starved machine: tasks waited for a CPU ${Math.round(100 * cpuPressure)} % of the time`;

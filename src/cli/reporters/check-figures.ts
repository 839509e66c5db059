import { stripVTControlCharacters } from 'node:util';
import type { ResourceCheckStartEvent } from '../../experiment/check/check-run.ts';
import type { ScenarioFigures } from '../../experiment/verdict/measure.ts';
import { type FigureColumn, figureColumns, formatLongestDowntime } from '../../experiment/report/wording/figures.ts';
import type { ScenarioResult } from '../../experiment/report/wording/results.ts';
import { pluralize } from '../../util/text.ts';
import { wrapToTerminal } from '../wrap-text.ts';

/* Lays out the figures in the text output of `lab check`. */

/** The column at which the figures start, unless the terminal is too narrow. */
const figuresColumn = 70;

/** Returns the columns to show for a service. */
export function listFigureColumns(measuredBy: ResourceCheckStartEvent['measuredBy']): readonly FigureColumn[] {
  const { downtime, failedRequests, lostWrites } = figureColumns;
  if (measuredBy === undefined) return [];
  return { probe: [downtime], 'read-client': [downtime, failedRequests], 'write-client': [downtime, lostWrites] }[
    measuredBy
  ];
}

/**
 * Like `wrapToTerminal`, but adds right-aligned columns to the first line.
 * @param figures - undefined for the columns' titles
 */
export function alignFigures(
  prefix: string,
  text: string,
  columns: readonly FigureColumn[],
  figures?: ScenarioFigures,
): string {
  const cells = columns.map(({ title, format }) => `  ${(figures ? format(figures) : title).padStart(title.length)}`);
  const suffix = cells.join('');
  const [first = '', ...others] = wrapToTerminal(prefix, text, suffix.length).split('\n');
  const start = Math.min(figuresColumn, process.stdout.isTTY ? process.stdout.columns - suffix.length : Infinity);
  const padding = ' '.repeat(Math.max(0, start - stripVTControlCharacters(first).length));
  return [(first + padding + suffix).trimEnd(), ...others].join('\n');
}

/** Returns the lines that break down a service's longest outage. Empty if its phases are unknown. */
export function formatLongestOutage(results: readonly ScenarioResult[]): readonly string[] {
  const [longest] = results.toSorted((a, b) => (b.downtimeMs ?? 0) - (a.downtimeMs ?? 0));
  if (!longest?.breakdown) return [];
  const { scenario, breakdown, caveat } = longest;
  const indent = ' '.repeat(11);
  return [
    `  longest outage: ${formatLongestDowntime(longest)}, in scenario "${scenario}"`,
    wrapToTerminal(indent, breakdown),
    ...(caveat === undefined ? [] : [wrapToTerminal(indent, caveat)]),
  ];
}

/** Returns a line that adds up the clients' requests. Empty if there were none. */
export function formatClientTotals(results: readonly ScenarioResult[]): readonly string[] {
  const sum = (key: 'requests' | 'failedRequests' | 'acknowledgedWrites' | 'lostWrites') =>
    results.reduce((total, item) => total + (item[key] ?? 0), 0);
  if (sum('requests') === 0) return [];
  const writes = results.filter(({ acknowledgedWrites }) => acknowledgedWrites !== undefined);
  const lost = writes.some(({ lostWrites }) => lostWrites === undefined) ? 'an unknown number' : sum('lostWrites');
  const parts = [
    `${sum('failedRequests')} of ${pluralize(sum('requests'), 'request')} failed`,
    ...(writes.length > 0 ? [`${lost} of ${pluralize(sum('acknowledgedWrites'), 'acknowledged write')} lost`] : []),
  ];
  return [wrapToTerminal('Clients: ', parts.join('; '))];
}

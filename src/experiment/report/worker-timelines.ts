import { shiftSpans } from '../../util/time-span.ts';
import type { ReportData } from './data.ts';
import { shiftVerdict } from './timed-verdict.ts';

/* Puts the worker clusters' recordings on the main cluster's time axis, one after another, so that one page has all. */

/** The gap between two clusters' timelines. */
const gapMs = 1000;

const shiftEntries = <T extends { readonly at: number }>(entries: readonly T[], ms: number): T[] =>
  entries.map((entry) => ({ ...entry, at: entry.at + ms }));

function appendTimeline(main: ReportData, worker: ReportData): ReportData {
  const offset = (main.timelineMs ?? main.ms) + gapMs;
  const verdictOffset = offset + Date.parse(main.began) - Date.parse(worker.began);
  const lanes = [...main.lanes];
  for (const lane of worker.lanes) {
    const spans = shiftSpans(lane.spans, offset);
    const index = lanes.findIndex(({ guest, resource }) => guest === lane.guest && resource === lane.resource);
    if (index < 0) lanes.push({ ...lane, spans });
    else lanes[index] = { ...lane, spans: [...(lanes[index]?.spans ?? []), ...spans] };
  }
  const clients = worker.clients && {
    requests: [...(main.clients?.requests ?? []), ...shiftSpans(worker.clients.requests, offset)],
    troubles: [...(main.clients?.troubles ?? []), ...shiftSpans(worker.clients.troubles, offset)],
  };
  return {
    ...main,
    timelineMs: offset + worker.ms,
    lanes: lanes.toSorted((a, b) => (a.resource ?? '').localeCompare(b.resource ?? '')),
    actions: [...main.actions, ...shiftEntries(worker.actions, offset)],
    judged: main.judged.map((item) => (item.worker === worker.name ? shiftVerdict(item, verdictOffset) : item)),
    did: [...main.did, ...shiftEntries(worker.did, offset)],
    clients: clients ?? main.clients,
    log: [...main.log, ...shiftEntries(worker.log, offset)],
  };
}

/** Appends the workers' timelines to the main one, and moves each verdict to its cluster's timeline. */
export const appendWorkerTimelines = (main: ReportData, workers: readonly ReportData[]): ReportData =>
  workers.reduce(appendTimeline, main);

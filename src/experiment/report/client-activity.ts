import { pluralize, formatElapsed } from '../../util/text.ts';
import { shiftSpans, getDurationMs } from '../../util/time-span.ts';
import type { ClientActivity, ClientIncident, ClientRequestRecord } from './data.ts';
import { qualifyDuration } from './wording/figures.ts';
import { missingWriteFates } from './wording/violations.ts';
import { findDuplicateValues } from '../verdict/checkers/duplicate-writes.ts';
import { type LostWrite, findLostWrites } from '../verdict/checkers/lost-writes.ts';
import { listOutages } from '../verdict/outages.ts';
import { findActiveInstanceOverlaps } from '../verdict/checkers/concurrent-writers.ts';
import { type ClientHistory, listRequestStreams, type RequestStream } from '../history/requests.ts';

/** The report only highlights outages longer than this. */
const outageThresholdMs = 2000;

/** Merges all client runs, with times in milliseconds since `began`. Returns undefined if there are no runs. */
export function mergeClientActivity(runs: readonly ClientHistory[], began: number): ClientActivity | undefined {
  if (runs.length === 0) return undefined;
  const activities = runs.map((run) => ({ ...buildClientActivity(run), offsetMs: run.began - began }));
  return {
    requests: activities.flatMap(({ requests, offsetMs }) => shiftSpans(requests, offsetMs)),
    troubles: activities.flatMap(({ troubles, offsetMs }) => shiftSpans(troubles, offsetMs)),
  };
}

/** Converts client operations to the requests and incidents shown in the report. */
export function buildClientActivity(clients: ClientHistory): ClientActivity {
  const { operations } = clients;
  const missing = findLostWrites(clients);
  const lost = missing.filter(({ isLate }) => !isLate);
  const late = missing.filter(({ isLate }) => isLate);
  const badWrites = new Map<number | undefined, ClientRequestRecord['wrong']>([
    ...late.map(({ number }) => [number, 'late'] as const),
    ...findDuplicateValues(operations).map((number) => [number, 'twice'] as const),
    ...lost.map(({ number }) => [number, 'lost'] as const),
  ]);
  const requests = operations.map(({ f, numbers, from, to, answered, instance, error }) => ({
    is: f === 'add' ? ('write' as const) : f,
    from: Math.round(from),
    to: Math.round(to),
    answered,
    by: instance,
    error,
    wrong: f === 'add' ? badWrites.get(numbers[0]) : undefined,
  }));
  return {
    requests,
    troubles: [
      ...listRequestStreams({ clients: { ...clients, began: 0 } }).flatMap(listOutageIncidents),
      ...findActiveInstanceOverlaps(operations).map(({ from, to, names }) => ({
        from,
        to,
        message: `${names.join(' and ')} were active at the same time`,
      })),
      ...groupMissingWrites(late, missingWriteFates.late),
      ...groupMissingWrites(lost, missingWriteFates.lost),
    ],
  };
}

function listOutageIncidents(stream: RequestStream): readonly ClientIncident[] {
  return listOutages(stream)
    .filter((outage) => getDurationMs(outage) > outageThresholdMs)
    .map(({ from, to, gaps, neverRecovered }) => {
      const problem = gaps.length > 1 ? `some ${stream.name} failed` : `no answer to ${stream.name}`;
      return { from, to, message: `${problem} for ${qualifyDuration(formatElapsed(to - from), neverRecovered)}` };
    });
}

/** Groups writes that are at most 2 s apart into a single incident. */
function groupMissingWrites(writes: readonly LostWrite[], fate: string): readonly ClientIncident[] {
  const groups: { from: number; to: number; count: number; instances: Set<string> }[] = [];
  for (const { to, instance } of writes.toSorted((a, b) => a.to - b.to)) {
    let group = groups.at(-1);
    if (!group || to - group.to > 2000) {
      group = { from: to, to, count: 0, instances: new Set() };
      groups.push(group);
    }
    group.to = to;
    group.count++;
    if (instance !== '') group.instances.add(instance);
  }
  return groups.map(({ from, to, count, instances }) => {
    const by = instances.size > 0 ? `, acknowledged by ${[...instances].join(' and ')}` : '';
    return { from, to, message: `${pluralize(count, 'write')} ${fate}${by}` };
  });
}

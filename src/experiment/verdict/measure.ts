import { type TimeSpan, sortByDuration, getDurationMs, getCoveredMs } from '../../util/time-span.ts';
import { listAcknowledgedWrites, type ClientHistory, listRequestStreams } from '../history/requests.ts';
import { listOutages } from './outages.ts';
import { type OutagePhases, type ExplainedOutage, explainOutage } from './outage-phases.ts';
import type { ScenarioRecord } from '../history/record.ts';
import { findLostWrites } from './checkers/lost-writes.ts';
import { hasFinalRead } from './checkers/client-reads.ts';
import { getFaultPeriod } from '../history/samples.ts';
import { getExcusedUntil } from './checkers/availability.ts';
import { isStarved } from './starvation.ts';
import { checkImpossibleResponses } from './checkers/impossible-responses.ts';

/** What a scenario cost the service's users. A figure is undefined if nothing measured it. */
export interface ScenarioFigures {
  /** The longest outage in any stream. */
  readonly downtimeMs?: number;
  /** The stream that had this outage, if there are several: `writes`, `reads` or a probed endpoint. */
  readonly stream?: string;
  /** The time in which at least one stream had an outage. */
  readonly totalDowntimeMs?: number;
  /** Set if an outage had not ended when the measurement did, so that both downtimes are only lower bounds. */
  readonly neverRecovered?: true;
  /** The parts of the longest outage. Pacemaker only. */
  readonly phases?: OutagePhases;
  /** The highest `RecordedRequests.cpuPressure` of the scenario's faults. */
  readonly cpuPressure?: number;
  /** Set if that was high enough to inflate the durations. */
  readonly isStarved?: true;
  /** The clients' reads and writes. The probe sends none. */
  readonly requests?: number;
  readonly failedRequests?: number;
  readonly acknowledgedWrites?: number;
  /** The acknowledged writes that are missing from the final read. */
  readonly lostWrites?: number;
  /** The acknowledged writes that only earlier reads lacked. Undefined if there are none. */
  readonly lateWrites?: number;
}

type MeasuredRecord = Pick<ScenarioRecord, 'histories' | 'events'>;

/** Returns the histories of the faults that a scenario is about. */
const listMeasuredHistories = ({ histories = [] }: MeasuredRecord) =>
  histories.filter(({ isPreparation }) => !isPreparation);

/** Returns when a scenario's first fault was injected, in epoch milliseconds. */
export const getFirstFaultTime = (record: MeasuredRecord): number | undefined =>
  listMeasuredHistories(record).map(getFaultPeriod)[0]?.at;

/** Returns the intervals in which a scenario's availability was measured, in epoch milliseconds. */
export const listMeasuredSpans = (record: MeasuredRecord): readonly TimeSpan[] =>
  listMeasuredHistories(record)
    .flatMap(listRequestStreams)
    .map(({ requests }) => ({ from: requests[0]?.from ?? 0, to: requests.at(-1)?.to ?? 0 }));

/** Returns the outages that followed a scenario's faults, in all streams, longest first. */
export function listScenarioOutages(record: MeasuredRecord): readonly ExplainedOutage[] {
  const outages = listMeasuredHistories(record).flatMap((history) => {
    const faultAt = getFaultPeriod(history)?.at ?? 0;
    const events = record.events?.filter(({ at }) => at >= faultAt) ?? [];
    return listRequestStreams(history).flatMap((stream) =>
      listOutages(stream, getExcusedUntil(history))
        .filter(({ to }) => to > faultAt)
        .map((outage) => ({ ...outage, stream, history, events: events.filter(({ at }) => at <= outage.to) })),
    );
  });
  return sortByDuration(outages);
}

function countRequests(runs: readonly ClientHistory[]): ScenarioFigures {
  const operations = runs.flatMap((run) => run.operations);
  const requests = { requests: operations.length, failedRequests: operations.filter((op) => !op.answered).length };
  const acknowledgedWrites = listAcknowledgedWrites(operations).length;
  if (acknowledgedWrites === 0) return requests;
  const missing = runs.flatMap(findLostWrites);
  const lostWrites = missing.filter(({ isLate }) => !isLate).length;
  const lateWrites = missing.length - lostWrites || undefined;
  const isKnown = lostWrites > 0 || runs.every(hasFinalRead);
  return { ...requests, acknowledgedWrites, lostWrites: isKnown ? lostWrites : undefined, lateWrites };
}

/** Computes a scenario's figures. */
export function measureScenario(record: MeasuredRecord): ScenarioFigures {
  const isMeaningless = listMeasuredHistories(record).flatMap(checkImpossibleResponses).length > 0;
  if (isMeaningless || listMeasuredSpans(record).length === 0) return {};
  const outages = listScenarioOutages(record);
  const [longest] = outages;
  // Writes can also be lost while the service is being moved into place.
  const runs = record.histories?.flatMap(({ clients }) => clients ?? []) ?? [];
  const [cpuPressure] = listMeasuredHistories(record)
    .flatMap((history) => history.cpuPressure ?? [])
    .sort((a, b) => b - a);
  return {
    downtimeMs: longest ? Math.round(getDurationMs(longest)) : 0,
    stream: longest && listRequestStreams(longest.history).length > 1 ? longest.stream.name : undefined,
    totalDowntimeMs: Math.round(getCoveredMs(outages)),
    neverRecovered: outages.some(({ neverRecovered }) => neverRecovered) || undefined,
    phases: longest && explainOutage(longest)?.phases,
    cpuPressure,
    isStarved: isStarved(cpuPressure) || undefined,
    ...(runs.length > 0 && countRequests(runs)),
  };
}

import type { TimeSpan } from '../../util/time-span.ts';
import { listAcknowledgedWrites, type ClientHistory } from '../history/requests.ts';
import { listOutages } from './outages.ts';
import { listErrorBursts } from './checkers/error-bursts.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import type { LoggedClusterEvent } from '../history/events.ts';
import { countLostWrites, hasFinalRead } from './checkers/clients.ts';
import { type OutagePhases, splitOutage } from './outage-phases.ts';
import type { ScenarioRecord } from '../history/record.ts';
import { listMeasuredRequests } from './requests.ts';

/** What a scenario cost the service's users. A figure is undefined if nothing measured it. */
export interface ScenarioFigures {
  /** The longest outage that the clients or the probe saw. With a write client, only writes count as responses. */
  readonly downtimeMs?: number;
  /** The parts of that outage. Pacemaker only. */
  readonly phases?: OutagePhases;
  /** The clients' reads and writes. The probe sends none. */
  readonly requests?: number;
  readonly failedRequests?: number;
  readonly acknowledgedWrites?: number;
  /** The acknowledged writes that are missing from the final read. */
  readonly lostWrites?: number;
}

/** An outage, with the fault that caused it and what the cluster logged from then until it ended. */
export interface ExplainedOutage extends TimeSpan {
  readonly history: FaultHistory;
  readonly events: readonly LoggedClusterEvent[];
}

const getFaultTime = ({ periods }: FaultHistory) => periods.find(({ after }) => after === 'fault')?.at;

/** Returns the histories of the faults that a scenario is about. */
const listMeasuredHistories = ({ histories = [] }: ScenarioRecord) =>
  histories.filter((history) => !history.isPreparation && getFaultTime(history) !== undefined);

/** Returns when a scenario's first fault was injected, in epoch milliseconds. */
export const getFirstFaultTime = (record: ScenarioRecord): number | undefined =>
  listMeasuredHistories(record).map(getFaultTime)[0];

/** Returns the intervals in which a scenario's availability was measured, in epoch milliseconds. */
export const listMeasuredSpans = (record: ScenarioRecord): readonly TimeSpan[] =>
  listMeasuredHistories(record).flatMap((history) => {
    const requests = listMeasuredRequests(history);
    const [first, last] = [requests[0], requests.at(-1)];
    return first && last ? { from: first.from, to: last.to } : [];
  });

/** Returns the outages that followed a scenario's faults, longest first, in epoch milliseconds. */
export function listScenarioOutages(record: ScenarioRecord): readonly ExplainedOutage[] {
  const outages = listMeasuredHistories(record).flatMap((history) => {
    const faultAt = getFaultTime(history) ?? 0;
    return listOutages(listMeasuredRequests(history))
      .filter(({ to }) => to > faultAt)
      .map(({ from, to }) => {
        const events = record.events?.filter(({ at }) => at >= faultAt && at <= to) ?? [];
        return { from, to, history, events };
      });
  });
  return outages.toSorted((a, b) => b.to - b.from - (a.to - a.from));
}

/** Returns the intervals in which some of a scenario's requests kept failing, in epoch milliseconds. */
export const listPartialOutages = (record: ScenarioRecord): readonly TimeSpan[] =>
  listMeasuredHistories(record)
    .flatMap((history) => listErrorBursts(listMeasuredRequests(history)))
    .flatMap(({ from, to }) => (to > from ? { from, to } : []));

/** Checks whether an outage ended only because the fault did. Its length then says how long `lab` waited. */
export function outlastsFault({ from, to, history }: ExplainedOutage): boolean {
  const clearedAt = history.periods.find(({ after }) => after === 'end')?.at ?? Infinity;
  return from < clearedAt && to > clearedAt;
}

/** Returns an outage's phases, or undefined if the cluster's events do not explain it. */
export function getOutagePhases(outage: ExplainedOutage): OutagePhases | undefined {
  const { history, events } = outage;
  if (!history.fences || !history.rule || events.length === 0 || outlastsFault(outage)) return undefined;
  return splitOutage(outage, history.rule, events);
}

function countRequests(runs: readonly ClientHistory[]): ScenarioFigures {
  const operations = runs.flatMap((run) => run.operations);
  const requests = { requests: operations.length, failedRequests: operations.filter((op) => !op.answered).length };
  const acknowledgedWrites = listAcknowledgedWrites(operations).length;
  if (acknowledgedWrites === 0) return requests;
  const lostWrites = runs.reduce((sum, run) => sum + countLostWrites(run).count, 0);
  const isKnown = lostWrites > 0 || runs.every(hasFinalRead);
  return { ...requests, acknowledgedWrites, lostWrites: isKnown ? lostWrites : undefined };
}

/** Computes a scenario's figures. */
export function measureScenario(record: ScenarioRecord): ScenarioFigures {
  if (listMeasuredSpans(record).length === 0) return {};
  const [longest] = listScenarioOutages(record);
  // Writes can also be lost while the service is being moved into place.
  const runs = record.histories?.flatMap(({ clients }) => clients ?? []) ?? [];
  return {
    downtimeMs: longest ? Math.round(longest.to - longest.from) : 0,
    phases: longest && getOutagePhases(longest),
    ...(runs.length > 0 && countRequests(runs)),
  };
}

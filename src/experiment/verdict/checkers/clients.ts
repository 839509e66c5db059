import {
  listAcknowledgedWrites,
  listSuccessfulReads,
  type ClientOperation,
  type ClientHistory,
  type ProbeHistory,
} from '../../history/requests.ts';
import { getLongestOutageMs, listOutages } from '../outages.ts';
import { findDuplicateValues } from './duplicate-writes.ts';
import { findLostWrites } from './lost-writes.ts';
import { findActiveInstanceOverlaps } from './single-active.ts';
import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listFormerHolders, listGuestsHoldingResource } from '../../history/samples.ts';
import { findTypicalError, getClientEpoch } from '../requests.ts';
import type { Violation } from '../../history/violation.ts';

/** Counts the acknowledged writes that are missing from the last read, and those missing only from earlier ones. */
export function countLostWrites({ operations }: ClientHistory): { count: number; staleCount: number } {
  const missing = findLostWrites(operations);
  const surviving = new Set(listSuccessfulReads(operations).at(-1)?.numbers);
  const count = missing.filter(({ number }) => !surviving.has(number)).length;
  return { count, staleCount: missing.length - count };
}

/** Checks that every read returned all the writes that were acknowledged before it. */
function checkLostWrites(clients: ClientHistory): readonly Violation[] {
  const { count, staleCount } = countLostWrites(clients);
  const acknowledged = listAcknowledgedWrites(clients.operations).length;
  return count + staleCount > 0 ? [{ type: 'lost-writes', count, staleCount, acknowledged }] : [];
}

function checkDuplicateWrites({ operations }: ClientHistory): readonly Violation[] {
  const count = findDuplicateValues(operations).length;
  return count > 0 ? [{ type: 'duplicate-writes', count }] : [];
}

const checkConcurrentWriters = ({ operations }: ClientHistory): readonly Violation[] =>
  findActiveInstanceOverlaps(operations).map(({ names }) => ({ type: 'concurrent-writers', instances: names }));

function checkDowntime({ operations, maxDowntimeMs: limitMs }: ClientHistory): readonly Violation[] {
  const findLongOutage = (requests: readonly ClientOperation[]) => {
    const [outage] = listOutages(requests, limitMs).toSorted((a, b) => b.to - b.from - (a.to - a.from));
    if (!outage || outage.to - outage.from <= limitMs) return undefined;
    const error = findTypicalError(requests, outage.to);
    return { type: 'downtime', ms: outage.to - outage.from, limitMs, error } as const;
  };
  const outage = findLongOutage(operations);
  if (outage) return [outage];
  const writeOutage = findLongOutage(operations.filter(({ f }) => f === 'add'));
  return writeOutage ? [{ ...writeOutage, isReadOnly: true }] : [];
}

/** Checks that the service never refused or ignored the probe's connections for too long. */
export function checkProbeHistory({ attempts, endpoints, maxDowntimeMs: limitMs }: ProbeHistory): readonly Violation[] {
  const ms = getLongestOutageMs(attempts, limitMs);
  return ms > limitMs ? [{ type: 'downtime', ms, limitMs, endpoints }] : [];
}

/** Checks whether the requests end with a successful read. Otherwise, lost writes would go undetected. */
export function hasFinalRead({ operations }: ClientHistory): boolean {
  const last = operations.at(-1);
  return last?.f === 'read' && last.answered;
}

function checkFinalRead(clients: ClientHistory): readonly Violation[] {
  if (hasFinalRead(clients)) return [];
  return [{ type: 'inconclusive', detail: 'the final client read failed, so writes may have been lost' }];
}

/** Returns the guest that had taken over a single-instance resource by the end of a period. */
function findSuccessor(history: FaultHistory, { samples }: ObservationPeriod): string | undefined {
  const last = samples.at(-1);
  if (!last) return undefined;
  const listNewHolders = (id: string) =>
    listGuestsHoldingResource(last, id).filter((guest) => !listFormerHolders(history, id).includes(guest));
  return history.expectations.flatMap(({ id, isSingle }) => (isSingle ? listNewHolders(id) : []))[0];
}

/** Checks that the clients could read at the end of a period. Successful writes would hide this from `downtime`. */
export function checkClientRead(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const { clients, periods } = history;
  if (!period.hasReadFailed) return [];
  const endedAt = periods[periods.indexOf(period) + 1]?.at ?? Infinity;
  const findError = (operations: readonly ClientOperation[]) =>
    clients && findTypicalError(operations, endedAt - getClientEpoch(history, clients));
  const { operations = [] } = clients ?? {};
  const error = findError(operations.filter(({ f }) => f === 'read')) ?? findError(operations);
  return [{ type: 'read-failed', error, movedTo: findSuccessor(history, period), persists: period.after !== 'fault' }];
}

/** Checks that the service kept its data intact, as far as the clients can tell. */
export const checkClientData = (clients: ClientHistory): readonly Violation[] =>
  [checkLostWrites, checkDuplicateWrites, checkConcurrentWriters].flatMap((check) => check(clients));

/** Checks the requests of the user's clients. */
export const checkClientHistory = (clients: ClientHistory): readonly Violation[] =>
  [checkClientData, checkDowntime, checkFinalRead].flatMap((check) => check(clients));

import { stripNumbers } from '../../util/text.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import type { ClientOperation, TimedRequest, ClientHistory } from '../history/requests.ts';

/* Queries on the requests of the clients and the probe. */

/** Returns the requests that decide whether the service is up: the writes, if any. A read-only service is down. */
export function selectMeasuredRequests(operations: readonly ClientOperation[]): readonly ClientOperation[] {
  const writes = operations.filter(({ f }) => f === 'add');
  return writes.length > 0 ? writes : operations;
}

/** Returns the epoch time that the clients' times are relative to. Observation starts after their first request. */
export const getClientEpoch = ({ periods }: FaultHistory, { began, operations }: ClientHistory): number =>
  began ?? (periods[0]?.at ?? 0) - (operations[0]?.to ?? 0);

/** Returns the requests that measure a history's downtime, in epoch milliseconds. Empty if nothing measured it. */
export function listMeasuredRequests(history: FaultHistory): readonly TimedRequest[] {
  const { clients, probe } = history;
  const requests = clients ? selectMeasuredRequests(clients.operations) : (probe?.attempts ?? []);
  const epoch = clients ? getClientEpoch(history, clients) : (probe?.began ?? 0);
  return requests.map(({ from, to, answered }) => ({ from: epoch + from, to: epoch + to, answered }));
}

/** How many failures `findTypicalError` considers. Earlier ones may be due to the failover itself. */
const recentFailures = 20;

/** The maximum number of characters that a finding quotes. */
const maxErrorLength = 300;

/**
 * Returns the most common error among the latest failed requests.
 * @param until - later requests are ignored. In milliseconds since the clients started
 */
export function findTypicalError(operations: readonly ClientOperation[], until = Infinity): string | undefined {
  const errors = operations
    .filter(({ answered, to }) => !answered && to <= until)
    .map(({ error, instance }) => error ?? instance)
    .filter((error) => error !== '')
    .slice(-recentFailures);
  const count = (error: string) => errors.filter((other) => stripNumbers(other) === stripNumbers(error)).length;
  const error = errors.toSorted((a, b) => count(a) - count(b)).at(-1);
  return error?.replace(/\s+/g, ' ').slice(0, maxErrorLength);
}

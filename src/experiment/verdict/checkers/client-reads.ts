import type { ClientHistory, ClientOperation } from '../../history/requests.ts';
import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import type { Violation } from '../../history/violation.ts';
import { listGuestsHoldingResource, listFormerHolders } from '../../history/samples.ts';
import { findTypicalError } from '../typical-error.ts';

/** Checks whether the requests end with a successful read. Otherwise, lost writes would go undetected. */
export function hasFinalRead({ operations }: ClientHistory): boolean {
  const last = operations.at(-1);
  return last?.f === 'read' && last.answered;
}

/** Checks that the clients or the probe measured the service to the end. */
export function checkMeasurement({ clients, probe }: FaultHistory): readonly Violation[] {
  if (probe?.hasStopped) return [{ type: 'inconclusive', detail: 'the probe stopped, so the downtime is unknown' }];
  if (!clients || hasFinalRead(clients)) return [];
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

/** Checks that the clients could read at the end of a period. */
export function checkClientRead(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const { clients, periods } = history;
  if (!period.hasReadFailed) return [];
  const endedAt = periods[periods.indexOf(period) + 1]?.at ?? Infinity;
  const findError = (operations: readonly ClientOperation[]) =>
    clients && findTypicalError(operations, endedAt - clients.began);
  const { operations = [] } = clients ?? {};
  const error = findError(operations.filter(({ f }) => f === 'read')) ?? findError(operations);
  return [{ type: 'read-failed', error, movedTo: findSuccessor(history, period), persists: period.after !== 'fault' }];
}

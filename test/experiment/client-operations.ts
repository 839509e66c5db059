import type { ClientOperation, ClientHistory } from '../../src/experiment/history/requests.ts';
import type { FaultHistory } from '../../src/experiment/history/fault-history.ts';
import { checkHistory } from '../../src/experiment/verdict/checkers/all.ts';
import { describeViolation } from '../../src/experiment/report/wording/violations.ts';

/** An acknowledged write. Times are in milliseconds. */
export const writeOperation = (number: number, from: number, to: number, instance = ''): ClientOperation => ({
  f: 'add',
  numbers: [number],
  from,
  to,
  instance,
  answered: true,
});

/** A read that completes after a millisecond. */
export const readOperation = (from: number, ...numbers: readonly number[]): ClientOperation => ({
  f: 'read',
  numbers,
  from,
  to: from + 1,
  instance: '',
  answered: true,
});

export const markUnanswered = (operation: ClientOperation): ClientOperation => ({ ...operation, answered: false });

/** Builds a history as `lab test` records it, allowing one minute of downtime. */
export const buildTestHistory = (
  operations: readonly ClientOperation[],
  overrides: Partial<ClientHistory> = {},
): FaultHistory => ({
  fences: true,
  expectations: [],
  periods: [],
  clients: { operations, began: 0, maxDowntimeMs: 60_000, ...overrides },
});

/** Describes the violations in the clients' requests. */
export const runClientCheckers = (operations: readonly ClientOperation[]) =>
  checkHistory(buildTestHistory(operations)).map(describeViolation);

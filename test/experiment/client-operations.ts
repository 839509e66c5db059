import { listClientCheckers } from '../../src/experiment/verdict/checkers/client-checkers.ts';
import type { ClientOperation } from '../../src/experiment/history/requests.ts';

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

/** Runs all client checkers, allowing one minute of downtime. */
export const runClientCheckers = (operations: readonly ClientOperation[]) =>
  listClientCheckers({ maxDowntime: 60_000 }).flatMap((checker) => checker(operations));

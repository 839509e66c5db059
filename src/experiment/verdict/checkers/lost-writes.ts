import { pluralize, formatElapsed } from '../../../util/text.ts';
import type { HistoryChecker } from '../../run/experiment.ts';
import { type ClientOperation, listSuccessfulReads, listAcknowledgedWrites } from '../../history/requests.ts';

/** An acknowledged write that is missing from a later read. Times are in milliseconds since the clients started. */
export interface LostWrite {
  readonly number: number;
  /** When the write was acknowledged, and by which instance. */
  readonly to: number;
  readonly instance: string;
  /** The start time of the first read that did not return the value. */
  readonly readFrom: number;
}

/** Finds lost writes. Every read must return all writes that were acknowledged before it started. */
export function findLostWrites(operations: readonly ClientOperation[]): readonly LostWrite[] {
  const reads = listSuccessfulReads(operations).map(({ from, numbers }) => ({ from, numbers: new Set(numbers) }));
  return listAcknowledgedWrites(operations).flatMap(({ numbers, to, instance }) =>
    numbers.flatMap((number) => {
      const read = reads.find((candidate) => to < candidate.from && !candidate.numbers.has(number));
      return read ? [{ number, to, instance, readFrom: read.from }] : [];
    }),
  );
}

/** Checks that the service retains every acknowledged write. */
export const lostWritesChecker: HistoryChecker = (operations) => {
  const lost = findLostWrites(operations);
  const [first] = lost;
  if (!first) return [];
  const { number, to, readFrom } = first;
  const example =
    `value ${number} was acknowledged ${formatElapsed(to)} into the test ` +
    `but was missing from a read at ${formatElapsed(readFrom)}`;
  return [`${pluralize(lost.length, 'acknowledged write')} lost: ${example}`];
};

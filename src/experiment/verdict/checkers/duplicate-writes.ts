import type { HistoryChecker } from '../../run/experiment.ts';
import { type ClientOperation, listSuccessfulReads } from '../../history/requests.ts';

/** Returns the values that appear more than once in a single read. */
export function findDuplicateValues(operations: readonly ClientOperation[]): readonly number[] {
  const duplicates = new Set<number>();
  for (const { numbers } of listSuccessfulReads(operations)) {
    const seen = new Set<number>();
    for (const number of numbers) {
      if (seen.has(number)) duplicates.add(number);
      else seen.add(number);
    }
  }
  return [...duplicates];
}

/** Checks that the service stores each write only once. */
export const duplicateWritesChecker: HistoryChecker = (operations) => {
  const duplicates = findDuplicateValues(operations);
  return duplicates.length > 0
    ? [`duplicate writes (values written once but stored more than once): ${duplicates.slice(0, 5).join(', ')}`]
    : [];
};

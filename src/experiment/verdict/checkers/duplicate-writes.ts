import { type ClientOperation, listSuccessfulReads } from '../../history/requests.ts';
import type { FaultHistory } from '../../history/fault-history.ts';
import type { Violation } from '../../history/violation.ts';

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

/** Checks that the service stored each write only once. */
export function checkDuplicateWrites({ clients }: FaultHistory): readonly Violation[] {
  const count = findDuplicateValues(clients?.operations ?? []).length;
  return count > 0 ? [{ type: 'duplicate-writes', count }] : [];
}

import { describe, expect, test } from 'vitest';
import { buildWrites } from './measured-record.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';
import { findTypicalError } from '../../../src/experiment/verdict/typical-error.ts';

describe('the typical error', () => {
  /** Builds failed writes that end 100 ms apart, starting at 0. */
  const buildFailures = (...errors: readonly string[]): readonly ClientOperation[] =>
    buildWrites('X'.repeat(errors.length)).map((write, n) => ({ ...write, error: errors[n] }));
  const repeat = (error: string, count: number) => Array<string>(count).fill(error);

  test.for<[string, string[], string | undefined]>([
    ['is the most common one', ['refused', 'timeout', 'timeout', 'reset'], 'timeout'],
    ['is the latest of equally common ones', ['refused', 'timeout', 'reset'], 'reset'],
    ['ignores differences in numbers', ['row 1 locked', 'row 2 locked', 'reset'], 'row 2 locked'],
    ['is among the latest 20', [...repeat('refused', 30), ...repeat('read-only', 11)], 'read-only'],
    ['is never empty', ['refused', '', ''], 'refused'],
    ['is unknown if the clients printed none', [''], undefined],
    ['fits on one line', ['ERROR:\n  read-only'], 'ERROR: read-only'],
    ['is cut off after 300 characters', ['x'.repeat(301)], `${'x'.repeat(300)}…`],
  ])('%s', ([, errors, typical]) => {
    expect(findTypicalError(buildFailures(...errors))).toBe(typical);
  });

  test('ignores requests that ended after the given time', () => {
    expect(findTypicalError(buildFailures('refused', 'timeout', 'reset', 'reset'), 100)).toBe('timeout');
  });

  test('is not the instance that acknowledged a write', () => {
    expect(findTypicalError(buildWrites('X..').map((write) => ({ ...write, instance: 'db1' })))).toBe('refused');
  });
});

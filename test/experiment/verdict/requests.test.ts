import { describe, expect, test } from 'vitest';
import { findTypicalError, getClientEpoch, selectMeasuredRequests } from '../../../src/experiment/verdict/requests.ts';
import { readOperation } from '../client-operations.ts';
import { buildPowerLoss, buildWrites } from './measured-record.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';

test('writes measure the downtime, and reads do only if there are no writes', () => {
  const writes = buildWrites('.X');
  const read = readOperation(300);

  expect(selectMeasuredRequests([...writes, read])).toEqual(writes);
  expect(selectMeasuredRequests([read])).toEqual([read]);
});

test('in a recording of version 2.0, the first request ends when the observation starts', () => {
  const history = buildPowerLoss();
  const periods = history.periods.map((period) => ({ ...period, at: period.at + 5000 }));
  const clients = { operations: [{ ...readOperation(0), to: 40 }], maxDowntimeMs: 60_000 };

  expect(getClientEpoch({ ...history, periods }, clients) + 40).toBe(periods[0]?.at);
});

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
    ['is cut off after 300 characters', ['x'.repeat(301)], 'x'.repeat(300)],
  ])('%s', ([, errors, typical]) => {
    expect(findTypicalError(buildFailures(...errors))).toBe(typical);
  });

  test('ignores requests that ended after the given time', () => {
    expect(findTypicalError(buildFailures('refused', 'timeout', 'reset', 'reset'), 100)).toBe('timeout');
  });

  test('is not the instance that acknowledged a write', () => {
    expect(findTypicalError(buildWrites('X..').map((write) => ({ ...write, instance: 'db1' })))).toBe('refused');
  });

  test('is read from the field "instance" in a recording of version 2.0', () => {
    const writes = buildWrites('X').map((write) => ({ ...write, error: undefined, instance: 'refused' }));

    expect(findTypicalError(writes)).toBe('refused');
  });
});

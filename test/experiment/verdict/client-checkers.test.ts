import { describe, expect, test } from 'vitest';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { markUnanswered, readOperation, buildTestHistory } from '../client-operations.ts';
import { buildClientRun, buildPowerLoss, buildWrites, clearedAt } from './measured-record.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';
import { checkClientRead } from '../../../src/experiment/verdict/checkers/client-reads.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';

describe('with a downtime limit of 300 ms', () => {
  const check = (writes: readonly ClientOperation[], reads: readonly ClientOperation[] = []) => {
    const operations = [...buildClientRun(writes, 0).operations, ...reads].toSorted((a, b) => a.to - b.to);
    return checkHistory(buildTestHistory(operations, { maxDowntimeMs: 300 }));
  };
  const steady = '.'.repeat(30);
  const outage = { type: 'downtime', ms: 500, limitMs: 300, error: 'refused', stream: 'writes', isReadOnly: true };

  test('an outage that lasts exactly that long is accepted', () => {
    expect(check(buildWrites('..XXX..'))).toEqual([]);
  });

  test.for([`.XXXXX${steady}XXXX${steady}`, `.XXXX${steady}XXXXX${steady}`])(
    'the longest outage in %s is reported',
    (pattern) => {
      expect(check(buildWrites(pattern))).toEqual([{ ...outage, persists: false }]);
    },
  );

  test('if both streams are down, the longer outage comes first', () => {
    const reads = [50, 750].map((at) => markUnanswered(readOperation(at)));

    const violations = check(buildWrites('.XXXXX...'), reads);

    expect(violations).toMatchObject([
      { stream: 'reads', ms: 752 },
      { stream: 'writes', ms: 500 },
    ]);
    expect(violations[1]).not.toHaveProperty('isReadOnly');
  });

  test('a service that answers only reads is down', () => {
    const writes = buildWrites('.XXXXX.');
    const reads = [150, 250, 350, 450, 550].map((at) => readOperation(at, 0));

    const violations = check(writes, reads);

    expect(violations).toMatchObject([outage]);
  });
});

describe('a failed read at the end of the fault', () => {
  const failedRead = (at: number, error: string) => ({ ...markUnanswered(readOperation(at)), error });

  /** Returns the error that is quoted. The clients start 1 s before the fault is cleared. */
  function findQuotedError(operations: readonly ClientOperation[]) {
    const history = buildPowerLoss({ clients: { operations, began: clearedAt - 1000, maxDowntimeMs: 60_000 } });
    const periods = history.periods.map((period) => ({ ...period, hasReadFailed: true }));
    const fault = assertDefined(
      periods.find(({ after }) => after === 'fault'),
      'the fault period',
    );
    const [violation] = checkClientRead({ ...history, periods }, fault);
    return violation?.type === 'read-failed' ? violation.error : undefined;
  }

  test("quotes the read's error, even if more writes failed", () => {
    expect(findQuotedError([...buildWrites('XXX'), failedRead(900, 'no such table')])).toBe('no such table');
  });

  test("quotes the writes' error if the read printed none", () => {
    expect(findQuotedError([...buildWrites('XXX'), failedRead(900, '')])).toBe('refused');
  });

  test('does not quote an error from after the fault', () => {
    expect(findQuotedError([failedRead(900, 'no such table'), failedRead(1100, 'timeout')])).toBe('no such table');
  });
});

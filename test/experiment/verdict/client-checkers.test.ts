import { describe, expect, test } from 'vitest';
import { checkClientHistory, checkClientRead } from '../../../src/experiment/verdict/checkers/clients.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { markUnanswered, readOperation } from '../client-operations.ts';
import { buildClientRun, buildPowerLoss, buildWrites, clearedAt } from './measured-record.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';

describe('with a downtime limit of 300 ms', () => {
  const check = (writes: readonly ClientOperation[], reads: readonly ClientOperation[] = []) => {
    const operations = [...buildClientRun(writes, 0).operations, ...reads].toSorted((a, b) => a.to - b.to);
    return checkClientHistory({ operations, maxDowntimeMs: 300 });
  };

  test('an outage that lasts exactly that long is accepted', () => {
    expect(check(buildWrites('..XXX..'))).toEqual([]);
  });

  test.for(['.XXXXX.XXXX.X.', '.X.XXXX.XXXXX.'])('the longest outage in %s is reported', (pattern) => {
    expect(check(buildWrites(pattern))).toEqual([{ type: 'downtime', ms: 500, limitMs: 300, error: 'refused' }]);
  });

  test('a service that answers only reads is down', () => {
    const writes = buildWrites('.XXXXX.');
    const reads = [150, 250, 350, 450, 550].map((at) => readOperation(at, 0));

    const violations = check(writes, reads);

    expect(violations).toEqual([{ type: 'downtime', ms: 500, limitMs: 300, error: 'refused', isReadOnly: true }]);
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

import { describe, expect, test } from 'vitest';
import { findLostWrites } from '../../../src/experiment/verdict/checkers/lost-writes.ts';
import {
  readOperation,
  markUnanswered,
  runClientCheckers,
  writeOperation,
  buildTestHistory,
} from '../client-operations.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';
import { findActiveInstanceOverlaps } from '../../../src/experiment/verdict/checkers/concurrent-writers.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { type HistoryOverrides, simulateFault } from './scripted-history.ts';
import { faultAt, buildPowerLoss } from './measured-record.ts';
import { buildRecord, exempt, judgeHistory, listResults } from './records.ts';
import { type BootIds, checkReboots } from '../../../src/experiment/verdict/checkers/reboots.ts';

const finalReadFailed = 'the final client read failed, so writes may have been lost';
const sevenValues = [1, 2, 3, 4, 5, 6, 7];

test.each<[string, readonly ClientOperation[], readonly string[]]>([
  ['a write that is read', [writeOperation(1, 0, 10), readOperation(20, 1)], []],
  ['a write during a read', [readOperation(20), writeOperation(1, 0, 30), readOperation(40, 1)], []],
  ['a write that completes as the read starts', [writeOperation(1, 0, 20), readOperation(20)], []],
  ['an unacknowledged write', [markUnanswered(writeOperation(1, 0, 10)), readOperation(20)], []],
  [
    'a read without a response',
    [writeOperation(1, 0, 10), markUnanswered(readOperation(20, 2, 2)), readOperation(30, 1)],
    [],
  ],
  ['a value that appears in one read but was never written', [readOperation(10, 7), readOperation(20)], []],
  [
    'a lost write',
    [writeOperation(1, 0, 1000), writeOperation(2, 0, 1000), readOperation(2000, 2)],
    ['1 acknowledged write lost (2 acknowledged in total)'],
  ],
  [
    'two writes that reappear after being missing from a read',
    [writeOperation(1, 0, 1000), writeOperation(2, 0, 1000), readOperation(2000), readOperation(3000, 1, 2)],
    ['2 acknowledged writes temporarily missing from reads (2 acknowledged in total)'],
  ],
  ['a duplicate write', [writeOperation(1, 0, 10), readOperation(20, 1, 1)], ['1 write stored more than once']],
  ['many duplicate writes', [readOperation(20, ...sevenValues, ...sevenValues)], ['7 writes stored more than once']],
  ['a failover', [writeOperation(1, 0, 10, 'a'), writeOperation(2, 20, 30, 'b'), readOperation(40, 1, 2)], []],
  [
    'a failover with a request in flight',
    [
      writeOperation(1, 0, 10, 'a'),
      writeOperation(2, 20, 30, 'b'),
      writeOperation(3, 30, 35, 'a'),
      readOperation(40, 1, 2, 3),
    ],
    [],
  ],
  [
    'responses without an instance name before and after one that has it',
    [writeOperation(1, 0, 10), writeOperation(2, 20, 30, 'b'), writeOperation(3, 40, 50), readOperation(60, 1, 2, 3)],
    [],
  ],
  [
    'split-brain',
    [
      writeOperation(1, 0, 1000, 'a'),
      writeOperation(2, 2000, 3000, 'b'),
      writeOperation(3, 4000, 5000, 'a'),
      readOperation(6000, 1, 2, 3),
    ],
    ['a and b acknowledged writes at the same time'],
  ],
  ['the maximum allowed downtime', [writeOperation(1, 0, 60_000), readOperation(60_000, 1)], []],
  [
    'a late first response',
    [{ ...readOperation(69_999), from: 0 }],
    ['clients got no response for 70.0 s (limit: 60.0 s)'],
  ],
  [
    'a long outage with failed requests',
    [
      writeOperation(1, 0, 10),
      markUnanswered(readOperation(45_000)),
      writeOperation(2, 20, 90_010),
      readOperation(90_020, 1, 2),
    ],
    ['clients could not write for 90.0 s (limit: 60.0 s)'],
  ],
  [
    'a failed final read',
    [writeOperation(1, 0, 10), readOperation(15, 1), markUnanswered(readOperation(20))],
    [finalReadFailed],
  ],
  ['an empty history', [], [finalReadFailed]],
  [
    'a permanent outage',
    [writeOperation(1, 0, 10), markUnanswered({ ...readOperation(70_009), from: 10 })],
    ['clients could not read for at least 70.0 s (limit: 60.0 s)', finalReadFailed],
  ],
])('judges %s', (_, operations, violations) => {
  expect(runClientCheckers(operations)).toEqual(violations);
});

test('a write from an earlier fault must still be read', () => {
  const history = buildTestHistory([writeOperation(3, 0, 10), readOperation(20, 1, 3)], { earlierWrites: [1, 2] });

  expect(checkHistory(history)).toEqual([{ type: 'lost-writes', count: 1, acknowledged: 3, losses: [] }]);
});

test.for([
  { accepted: 'stale-reads', last: [1, 2], findings: ['warning stale-reads'], exitCode: 0 },
  { accepted: 'stale-reads', last: [1], findings: ['failed lost-writes', 'warning stale-reads'], exitCode: 1 },
  { accepted: 'stale-reads', last: [], findings: ['failed lost-writes'], exitCode: 1 },
  { accepted: 'lost-writes', last: [1, 2], findings: ['warning stale-reads'], exitCode: 0 },
  { accepted: 'lost-writes', last: [1], findings: ['warning lost-writes', 'warning stale-reads'], exitCode: 0 },
  { accepted: 'downtime', last: [1, 2], findings: ['failed stale-reads'], exitCode: 1 },
] as const)('with $accepted accepted, two writes go missing and $last return', ({ accepted, last, ...expected }) => {
  const writes = [writeOperation(1, 0, 10), writeOperation(2, 20, 30)];
  const operations = [...writes, readOperation(40), readOperation(50, ...last)];
  const history = buildPowerLoss({ clients: { operations, began: faultAt, maxDowntimeMs: 60_000 } });

  expect(judgeHistory(history, { exemptions: [exempt(accepted)] })).toEqual(expected);
});

describe('lost writes are attributed', () => {
  /** Returns the causes of a failover from a to b, 4 s after the fault. The clients start 1 s before the fault. */
  function listCauses(operations: readonly ClientOperation[], overrides: HistoryOverrides = {}) {
    const clients = { operations, began: faultAt - 1000, maxDowntimeMs: 60_000 };
    return listResults([buildRecord('power', [], { histories: [buildPowerLoss({ clients, ...overrides })] })])[0]
      ?.causes;
  }

  test('to the node that acknowledged them and the node that lacks them', () => {
    const operations = [writeOperation(1, 0, 10), writeOperation(2, 20, 30), readOperation(6000)];

    expect(listCauses(operations)).toEqual(['a acknowledged 2 writes that b lacked']);
  });

  test('to one node if the service did not move in between', () => {
    expect(listCauses([writeOperation(1, 7000, 7010), readOperation(8000)])).toEqual([
      'b acknowledged 1 write that it later lacked',
    ]);
  });

  test('to neither node during a split-brain', () => {
    const clients = {
      operations: [writeOperation(1, 1500, 1510), readOperation(9000)],
      began: faultAt,
      maxDowntimeMs: 60_000,
    };
    const { violations } = simulateFault({ story: { 0: 'AA', 3: '-A' } }, { clients });

    expect(violations).toContainEqual(expect.objectContaining({ type: 'lost-writes', losses: [] }));
  });

  test('to the instance that the client printed if several nodes serve', () => {
    const operations = [writeOperation(1, 0, 10, 'db1:17'), readOperation(6000)];

    expect(listCauses(operations, { rule: { affectedResources: [] } })).toEqual([
      'db1:17 acknowledged 1 write that a later read lacked',
    ]);
  });
});

test('a lost write identifies the acknowledging instance and the first read that omits it', () => {
  const lost = findLostWrites({
    operations: [writeOperation(1, 0, 10, 'a'), readOperation(20, 1), readOperation(30), readOperation(40)],
  });
  expect(lost).toEqual([{ number: 1, to: 10, instance: 'a', readFrom: 30, isLate: false }]);
});

test('two instances overlap until the first one receives its last request', () => {
  const operations = [
    writeOperation(1, 20, 30, 'b'),
    writeOperation(2, 0, 10, 'a'),
    writeOperation(3, 50, 55, 'a'),
    writeOperation(4, 70, 75, 'b'),
  ];
  expect(findActiveInstanceOverlaps(operations)).toEqual([{ from: 30, to: 50, names: ['a', 'b'] }]);
});

describe('the fenced guests checker', () => {
  const bootIds = (molly: string, frederick: string) => new Map(Object.entries({ molly, frederick }));
  const runChecker = (after: BootIds, ...fencedGuests: readonly string[]) =>
    checkReboots(bootIds('m', 'f'), after, fencedGuests);

  test('passes if exactly the fenced guests have rebooted', () => {
    expect(runChecker(bootIds('m', 'new'), 'frederick')).toEqual([]);
    expect(runChecker(bootIds('m', 'f'))).toEqual([]);
  });

  test('fails if the victim kept running', () => {
    expect(runChecker(bootIds('m', 'f'), 'frederick')).toEqual([
      { type: 'fencing', node: 'frederick', detail: 'the boot ID shows that frederick never rebooted' },
    ]);
  });

  test('fails if the survivor went down too', () => {
    expect(runChecker(bootIds('new', 'new'), 'frederick')).toEqual([
      { type: 'fencing', node: 'molly', detail: 'the boot ID shows that molly rebooted unexpectedly' },
    ]);
  });
});

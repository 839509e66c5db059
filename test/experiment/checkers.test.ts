import { describe, expect, test } from 'vitest';
import { findLostWrites } from '../../src/experiment/verdict/checkers/lost-writes.ts';
import { listClientCheckers } from '../../src/experiment/verdict/checkers/client-checkers.ts';
import { findActiveInstanceOverlaps } from '../../src/experiment/verdict/checkers/single-active.ts';
import {
  type FenceTestBootIds,
  createFencedGuestsChecker,
} from '../../src/experiment/verdict/checkers/fenced-guests.ts';
import { readOperation, markUnanswered, runClientCheckers, writeOperation } from './client-operations.ts';
import type { ClientOperation } from '../../src/experiment/history/requests.ts';

const sevenValues = [1, 2, 3, 4, 5, 6, 7];

test.each<[string, readonly ClientOperation[], readonly string[]]>([
  ['a write that is read', [writeOperation(1, 0, 10), readOperation(20, 1)], []],
  ['a write during a read', [readOperation(20), writeOperation(1, 0, 30)], []],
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
    [
      '1 acknowledged write lost: value 1 was acknowledged 1.0 s into the test ' +
        'but was missing from a read at 2.0 s',
    ],
  ],
  [
    'two writes that reappear after being missing from a read',
    [writeOperation(1, 0, 1000), writeOperation(2, 0, 1000), readOperation(2000), readOperation(3000, 1, 2)],
    [
      '2 acknowledged writes lost: value 1 was acknowledged 1.0 s into the test ' +
        'but was missing from a read at 2.0 s',
    ],
  ],
  [
    'a duplicate write',
    [writeOperation(1, 0, 10), readOperation(20, 1, 1)],
    ['duplicate writes (values written once but stored more than once): 1'],
  ],
  [
    'many duplicate writes',
    [readOperation(20, ...sevenValues, ...sevenValues)],
    ['duplicate writes (values written once but stored more than once): 1, 2, 3, 4, 5'],
  ],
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
    ['two instances (a and b) were active at the same time, 3.0 s into the test'],
  ],
  ['the maximum allowed downtime', [writeOperation(1, 0, 60_000), readOperation(60_000, 1)], []],
  [
    'a late first response',
    [{ ...readOperation(69_999), from: 0 }],
    ['no answer for 70.0 s, which exceeds the maximum downtime of 60.0 s'],
  ],
  [
    'a long outage with failed requests',
    [
      writeOperation(1, 0, 10),
      markUnanswered(readOperation(45_000)),
      writeOperation(2, 20, 90_010),
      readOperation(90_020, 1, 2),
    ],
    ['no answer for 90.0 s, which exceeds the maximum downtime of 60.0 s'],
  ],
  [
    'a failed final read',
    [writeOperation(1, 0, 10), readOperation(15, 1), markUnanswered(readOperation(20))],
    ['the final read request failed'],
  ],
  ['an empty history', [], ['the final read request failed']],
  [
    'a permanent outage',
    [writeOperation(1, 0, 10), markUnanswered({ ...readOperation(70_009), from: 10 })],
    ['no answer for 70.0 s, which exceeds the maximum downtime of 60.0 s', 'the final read request failed'],
  ],
])('judges %s', (_, operations, violations) => {
  expect(runClientCheckers(operations)).toEqual(violations);
});

test('no checker expects responses when there are no clients', () => {
  expect(listClientCheckers(undefined)).toEqual([]);
});

test('a lost write identifies the acknowledging instance and the first read that omits it', () => {
  const lost = findLostWrites([
    writeOperation(1, 0, 10, 'a'),
    readOperation(20, 1),
    readOperation(30),
    readOperation(40),
  ]);
  expect(lost).toEqual([{ number: 1, to: 10, instance: 'a', readFrom: 30 }]);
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
  const runChecker = (bootsAfter: FenceTestBootIds['bootsAfter'], ...fencedGuests: readonly string[]) =>
    createFencedGuestsChecker({ bootsBefore: bootIds('m', 'f'), bootsAfter, fencedGuests })([]);

  test('passes if exactly the fenced guests have rebooted', () => {
    expect(runChecker(bootIds('m', 'new'), 'frederick')).toEqual([]);
    expect(runChecker(bootIds('m', 'f'))).toEqual([]);
  });

  test('fails if the victim kept running', () => {
    expect(runChecker(bootIds('m', 'f'), 'frederick')).toEqual([
      'fencing: the boot ID shows that frederick never rebooted',
    ]);
  });

  test('fails if the survivor went down too', () => {
    expect(runChecker(bootIds('new', 'new'), 'frederick')).toEqual([
      'fencing: the boot ID shows that molly rebooted unexpectedly',
    ]);
  });

  test('ignores guests that did not come back', () => {
    expect(runChecker(undefined, 'frederick')).toEqual([]);
  });
});

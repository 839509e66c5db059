import { expect, test } from 'vitest';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';
import { checkLostWrites } from '../../../src/experiment/verdict/checkers/lost-writes.ts';
import { readOperation, writeOperation } from '../client-operations.ts';
import { type HistoryOverrides, ip, simulateFault, type StateTimeline, web } from './scripted-history.ts';

/* Which nodes a lost write is attributed to. Times are in milliseconds since the fault. */

function listLosses(story: StateTimeline, operations: readonly ClientOperation[], overrides: HistoryOverrides = {}) {
  const clients = { operations, began: 2_000_000, maxDowntimeMs: 60_000 };
  const { history } = simulateFault({ story, limits: { steadyMs: 8000 } }, { clients, ...overrides });
  return checkLostWrites(history).flatMap((violation) => (violation.type === 'lost-writes' ? violation.losses : []));
}

const writeAt = (number: number, at: number) => writeOperation(number, at, at);

test('losses are grouped by the nodes that served the write and the read, the largest group first', () => {
  const story = { 0: 'A--', 2: '-A-', 5: '--A' };
  const operations = [writeAt(1, 500), readOperation(2500), writeAt(2, 3000), writeAt(3, 3500), readOperation(6000)];

  expect(listLosses(story, operations)).toEqual([
    { count: 2, acknowledgedBy: 'b', missingFrom: 'c' },
    { count: 1, acknowledgedBy: 'a', missingFrom: 'b' },
  ]);
});

test('a read between two samples without a server is attributed to the next server', () => {
  expect(listLosses({ 0: 'A-', 2: '--', 5: '-A' }, [writeAt(1, 500), readOperation(3500)])).toEqual([
    { count: 1, acknowledgedBy: 'a', missingFrom: 'b' },
  ]);
});

test('a read after the last sample is attributed to the last server', () => {
  expect(listLosses({ 0: 'A-', 2: '-A' }, [writeAt(1, 500), readOperation(500_000)])).toEqual([
    { count: 1, acknowledgedBy: 'a', missingFrom: 'b' },
  ]);
});

test('a write during a move between two samples is attributed to the node that does not lack it', () => {
  expect(listLosses({ 0: 'A-', 2: '-A', 3: 'A-' }, [writeAt(1, 1500), readOperation(4000)])).toEqual([
    { count: 1, acknowledgedBy: 'b', missingFrom: 'a' },
  ]);
});

test('the clients use the node with the virtual IP, even if the primary is elsewhere', () => {
  const story = { 0: 'A--/A--', 2: '-A-/--A' };

  expect(listLosses(story, [writeAt(1, 500), readOperation(3000)], { expectations: [web, ip] })).toEqual([
    { count: 1, acknowledgedBy: 'a', missingFrom: 'c' },
  ]);
});

test('a write from an earlier run counts as lost, but no node is blamed for it', () => {
  const clients = { operations: [readOperation(3000)], earlierWrites: [1], began: 2_000_000, maxDowntimeMs: 60_000 };
  const { history } = simulateFault({ story: { 0: 'A-', 2: '-A' } }, { clients });

  expect(checkLostWrites(history)).toMatchObject([{ count: 1, losses: [] }]);
});

test('a late write does not count among the losses', () => {
  const operations = [writeAt(1, 100), writeAt(2, 200), readOperation(3000), readOperation(4000, 1)];

  expect(listLosses({ 0: 'A-', 2: '-A' }, operations)).toEqual([{ count: 1, acknowledgedBy: 'a', missingFrom: 'b' }]);
});

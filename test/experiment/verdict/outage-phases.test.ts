import { describe, expect, test } from 'vitest';
import type { LoggedClusterEvent } from '../../../src/experiment/history/events.ts';
import { explainOutage } from '../../../src/experiment/verdict/outage-phases.ts';
import { type HistoryOverrides, simulateFault } from './scripted-history.ts';

const faultAt = 2_000_000;
const clearedAt = 3_000_000;

/** Explains an outage in a history in which the service moves from a to b, and back once the fault is cleared. */
function explain(from: number, to: number, events: readonly LoggedClusterEvent[], overrides: HistoryOverrides = {}) {
  const rule = { recoversWithoutFencing: true };
  const { history } = simulateFault(
    { story: { 0: '-A' } },
    { rule, ...overrides },
    { after: 'end', story: { 0: 'A-' } },
  );
  const stream = { name: 'writes', requests: [], maxDowntimeMs: 60_000 };
  const outage = { from, to, gaps: [{ from, to }], failures: 1, isOngoing: false, neverRecovered: false };
  return explainOutage({ ...outage, stream, history, events });
}

/** The events of a move that takes 2 s to stop web and 1 s to start it. */
const listMoveEvents = (at: number, source: string, target: string): readonly LoggedClusterEvent[] => [
  { at, guest: source, resource: 'web', state: 'stopping' },
  { at: at + 2000, guest: source, resource: 'web', state: 'stopped' },
  { at: at + 2000, guest: target, resource: 'web', state: 'starting' },
  { at: at + 3000, guest: target, resource: 'web', state: 'started' },
];

const move = listMoveEvents(faultAt, 'a', 'b');

test('a move consists of the stop on one node and the start on the other', () => {
  expect(explain(faultAt, faultAt + 3000, move)).toMatchObject({
    phases: { stopMs: 2000, startMs: 1000 },
    stops: [{ action: 'stop', guest: 'a' }],
    starts: [{ action: 'start', guest: 'b' }],
  });
});

test('an action that was over when the outage began does not explain it', () => {
  expect(explain(faultAt + 2000, faultAt + 3000, move)).toMatchObject({ phases: { startMs: 1000 }, stops: [] });
});

test('an outage has no phases without events, or without Pacemaker', () => {
  expect(explain(faultAt, faultAt + 3000, [])).toBeUndefined();
  expect(explain(faultAt, faultAt + 3000, move, { fences: false })).toBeUndefined();
});

test('an outage that outlasts the fault has no phases', () => {
  expect(explain(faultAt, clearedAt, move)).toBeDefined();
  expect(explain(faultAt, clearedAt + 1, move)).toBeUndefined();
});

describe('a failback', () => {
  const failback = listMoveEvents(clearedAt, 'b', 'a');
  const explainAfterNodeLoss = (events: readonly LoggedClusterEvent[]) =>
    explain(clearedAt, clearedAt + 3000, events, { rule: { detectedBy: 'node-loss' } });

  test('stops the service on its new node, however the fault was detected', () => {
    expect(explainAfterNodeLoss(failback)?.phases).toEqual({ stopMs: 2000, startMs: 1000 });
  });

  test('includes a fencing only if it follows the fault', () => {
    const fencingAt = (at: number) => ({ at, guest: 'b', state: 'fenced' }) as const;

    expect(explainAfterNodeLoss([fencingAt(faultAt), ...failback])?.fencing).toBeUndefined();
    expect(explainAfterNodeLoss([fencingAt(clearedAt), ...failback])?.fencing).toEqual(fencingAt(clearedAt));
  });
});

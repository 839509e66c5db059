import { expect, test } from 'vitest';
import { readOperation, writeOperation } from '../client-operations.ts';
import { type HistoryOverrides, simulateFault, type StateTimeline, web } from './scripted-history.ts';
import type { ClientHistory } from '../../../src/experiment/history/requests.ts';

const service: HistoryOverrides = { fences: false, expectations: [{ ...web, state: 'has a leader' }] };
const limits = { staleLeaderMs: 8000 };
const stepsDown = { 0: 'A-', 2: 'AA', 5: '-A' };

const buildClients = (...stored: readonly number[]): ClientHistory => ({
  operations: [writeOperation(1, 0, 1), readOperation(2, ...stored)],
  began: 0,
  maxDowntimeMs: 60_000,
});

test.for<[string, StateTimeline, HistoryOverrides, string[]]>([
  ['a warning if it ends by itself', stepsDown, { ...service, clients: buildClients(1) }, ['stale-leader']],
  ['a warning without clients', stepsDown, service, ['stale-leader']],
  ['a failure if a write was lost', stepsDown, { ...service, clients: buildClients() }, ['split-brain', 'lost-writes']],
  ['a failure if it lasts', { 0: 'A-', 2: 'AA' }, service, ['split-brain']],
  ['a failure if only a power loss ends it', { 0: 'A-', 2: 'AA', 5: 'OA' }, service, ['split-brain']],
  ['a failure if only a reboot ends it', { 0: 'A-', 2: 'AA', 5: 'rA' }, service, ['split-brain']],
  ['a failure for a Pacemaker resource', stepsDown, {}, ['split-brain']],
])('a second claim is %s', ([, story, cluster, types]) => {
  const { violations } = simulateFault({ story, limits }, cluster);

  expect(violations.map(({ type }) => type)).toEqual(types);
});

test('the warning names the replaced leader and the duration of its claim', () => {
  const { violations } = simulateFault({ story: stepsDown, limits }, service);

  expect(violations).toMatchObject([{ node: 'a', ms: 3000 }]);
});

test('the fault is sustained until a stale leader would have stepped down', () => {
  expect(simulateFault({ story: { 0: 'A-', 2: 'AA' }, limits }, service).second).toBe(10);
});

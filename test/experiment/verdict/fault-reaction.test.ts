import { describe, expect, test } from 'vitest';
import { computeFailoverMs } from '../../../src/experiment/verdict/fault-reaction.ts';
import {
  buildFailedAction,
  type HistoryOverrides,
  ip,
  refusal,
  type ScriptedPeriod,
  simulateFault,
  simulatePeriods,
  type StateTimeline,
  web,
} from './scripted-history.ts';
import { isStuck, settles } from './period-endings.ts';

const byNodeLoss = { rule: { detectedBy: 'node-loss', detectionTimeoutMs: 20_000 } } as const;
const byMonitor = {
  rule: { reaction: 'restarts', detectedBy: 'monitor', detectionTimeoutMs: 20_000, breaksResource: true },
} as const;
const failed = { failed: ['monitor: not running'] };
const lostA = { lost: ['a'] };

describe('the cluster must detect a fault', () => {
  test.for<[string, ScriptedPeriod, HistoryOverrides, object]>([
    ['it detects a lost node', { story: { 0: 'OA', 7: ['OA', lostA], 8: 'OA' } }, byNodeLoss, settles(8)],
    [
      'it never detects the lost node',
      { story: { 0: 'OA' } },
      byNodeLoss,
      isStuck(31, { type: 'undetected', ms: 31_000 }),
    ],
    ['detection ends the grace period', { story: { 0: ['O-', lostA] } }, byNodeLoss, isStuck(11, 'not-running')],
    ['a monitor has failed', { story: { 0: 'A-', 7: ['A-', failed] } }, byMonitor, settles(8)],
    [
      'only the log shows the monitor failure',
      { story: { 0: 'A-' }, failures: [buildFailedAction('a', 'monitor not running')] },
      byMonitor,
      settles(1),
    ],
    ['no monitor fails', { story: { 0: ['A-', { lost: ['b'] }] } }, byMonitor, isStuck(31, 'undetected')],
  ])('%s', ([, fault, cluster, expected]) => {
    expect(simulateFault(fault, cluster)).toMatchObject(expected);
  });

  test('an earlier failure does not count', () => {
    const before = { story: { 0: 'A-', 1: ['A-', failed] } } as const;
    const story = { 0: ['A-', failed], 5: ['A-', { failed: [...failed.failed, 'again'] }] } as const;

    expect(simulatePeriods([before, { after: 'fault', story }], byMonitor)).toMatchObject(settles(6));
  });
});

describe('a fence test', () => {
  test.for<[string, string[], StateTimeline, object]>([
    ['passes once the cluster registers the fencing', ['a'], { 0: 'O-', 3: ['O-', lostA] }, settles(4)],
    ['allows the fenced node to be back already', ['a'], { 0: ['O-', lostA], 1: 'r-' }, settles(1)],
    ['fails if no node is fenced', ['a'], { 0: ['--', lostA] }, isStuck(11, 'fencing')],
    ['fails if the node stays online', ['a'], { 0: 'O-' }, isStuck(11, { type: 'fencing', node: 'a' })],
    [
      'fails if another node is lost',
      ['a'],
      { 0: ['O--', { lost: ['a', 'c'] }] },
      isStuck(11, { type: 'unhealthy', node: 'c' }),
    ],
    ['fails without quorum', ['a'], { 0: ['O-', { ...lostA, obstacles: ['no quorum'] }] }, isStuck(11, 'unhealthy')],
    ['of a redundant link passes if nothing happens', [], { 0: '--' }, settles(1)],
    ['of a redundant link fails if a node is lost', [], { 0: ['--', lostA] }, isStuck(11, 'unhealthy')],
  ])('%s', ([, fencingCandidates, story, expected]) => {
    expect(simulateFault({ story }, { rule: { fencingCandidates, affectedResources: [] } })).toMatchObject(expected);
  });
});

describe('the failover time', () => {
  test.for<[string, StateTimeline, HistoryOverrides, number | undefined]>([
    ['ends when the resource is active', { 0: 'O-', 4: ['OA', { isBusy: true }], 9: 'OA' }, {}, 4000],
    [
      'includes the wait for its server',
      { 0: ['OA', { refusals: [refusal] }], 6: ['OA', { refusals: [{ ...refusal, resources: ['db'] }] }] },
      {},
      6000,
    ],
    [
      'includes the slowest resource',
      { 0: 'OA/O-', 5: 'OA/OA' },
      { expectations: [web, ip], rule: { affectedResources: ['web', 'ip'] } },
      5000,
    ],
    ['includes the detection', { 0: 'A-', 7: ['A-', failed] }, byMonitor, 7000],
    ['is undefined if the fault goes undetected', { 0: 'A-' }, byMonitor, undefined],
    ['is undefined if no reaction is required', { 0: 'A-' }, { rule: { reaction: 'may-move' } }, undefined],
  ])('%s', ([, story, cluster, ms]) => {
    expect(computeFailoverMs(simulateFault({ story }, cluster).history)).toBe(ms);
  });

  test('is undefined unless a fault was observed', () => {
    const { history } = simulateFault({ story: { 0: 'OA' } });

    expect(computeFailoverMs(simulatePeriods([{ story: { 0: 'A-' } }]).history)).toBeUndefined();
    expect(computeFailoverMs({ ...history, periods: history.periods.slice(0, 1) })).toBeUndefined();
  });
});

test.for([
  { history: 'a new entry', fencedAt: '10:00', state: 'settled' },
  { history: 'only an earlier entry', fencedAt: '09:00', state: 'stuck' },
])('a node that rejoins unseen has been fenced if the history has $history: $state', ({ fencedAt, state }) => {
  const { progress } = simulatePeriods(
    [
      { story: { 0: ['A-', { fencedAt: { a: '09:00' } }] } },
      { after: 'fault', story: { 0: ['rA', { fencedAt: { a: fencedAt } }] } },
    ],
    { rule: { fencingCandidates: ['a'], detectedBy: 'node-loss' } },
  );

  expect(progress.state).toBe(state);
});

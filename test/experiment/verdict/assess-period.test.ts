import { describe, expect, test } from 'vitest';
import { getSettledAt, hasConverged } from '../../../src/experiment/verdict/assess-period.ts';
import {
  promotableWeb,
  refusal,
  type ScriptedPeriod,
  type ScriptedState,
  simulateFault,
  simulatePeriods,
  type StateTimeline,
} from './scripted-history.ts';
import { isStuck, settles } from './period-endings.ts';

type Row = readonly [name: string, story: StateTimeline, expected: object];

const busy = { isBusy: true };
const stackStopped = { out: { a: 'the stack is off on a' } };
const buildStory = (getState: (second: number) => ScriptedState): StateTimeline =>
  Object.fromEntries(Array.from({ length: 60 }, (_, second) => [second, getState(second)]));

describe('before any fault', () => {
  const disconnected = { disconnectedReplicas: [{ resource: 'web', guest: 'b', primary: 'a' }] };

  test.for<Row>([
    ['a healthy cluster settles after two samples', { 0: 'A-' }, settles(1)],
    ['the resource must stay on its node', { 0: 'A-', 1: '-A' }, settles(2)],
    ['an idle cluster times out', { 0: '--' }, isStuck(11, { type: 'not-running', phase: 'setup', persists: true })],
    ['a powered-off guest is not booted', { 0: 'AO' }, isStuck(11, 'unhealthy')],
    ['a stopped stack has a shorter timeout', { 0: ['A-', stackStopped] }, isStuck(6, 'unhealthy')],
    ['an unreachable server has a longer timeout', { 0: ['A-', { refusals: [refusal] }] }, isStuck(31, 'unreachable')],
    ['an unresponsive guest has a longer timeout', { 0: 'AU' }, isStuck(31, 'inconclusive')],
    ['a replica is given time to connect', { 0: ['As', disconnected], 20: 'As' }, settles(21)],
    ['a replica must connect in the end', { 0: ['As', disconnected] }, isStuck(31, 'replica-disconnected')],
    ['a busy cluster is given time to settle', { 0: ['--', busy], 30: 'A-' }, settles(31)],
    ['a cluster that stays busy times out', { 0: ['A-', busy] }, isStuck(41, 'unstable')],
    ['a guest that never finishes booting times out', { 0: 'AB' }, isStuck(41, 'unhealthy')],
    ['a flapping resource is unstable', buildStory((n) => (n % 2 === 0 ? 'A-' : '-A')), isStuck(41, 'unstable')],
    [
      'a crashing server is unstable even if every sample shows it up',
      buildStory((n) => ['A-', { failed: [`${n} restarts`] }]),
      isStuck(41, 'unstable'),
    ],
    [
      'a changing message does not restart the timeout',
      buildStory((n) => ['A-', { out: { a: `off for ${n}s` } }]),
      isStuck(6, 'unhealthy'),
    ],
    [
      'the timeout restarts when another node’s stack stops',
      { 0: ['A-', stackStopped], 3: ['A-', { out: { b: '' } }] },
      isStuck(9, 'unhealthy'),
    ],
  ])('%s', ([, story, expected]) => {
    expect(simulatePeriods([{ story }])).toMatchObject(expected);
  });

  test.for<Exclude<ScriptedState, string>>([
    ['--', { lost: ['b'] }],
    ['--', { unclean: ['b'] }],
    ['-O', {}],
    ['A-', { troubles: ['x'] }],
  ])('the timeout restarts on a change from %s %j', (state) => {
    expect(simulatePeriods([{ story: { 0: state, 5: '--' } }]).second).toBe(16);
  });

  test.for<[string, string, number, object]>([
    ['as long as a slow server', 'As', 10_000, isStuck(31, 'no-promotable-replica')],
    ['two monitor intervals', 'As', 18_000, isStuck(37, 'no-promotable-replica')],
    ['no extra time if there is no primary', 'ss', 10_000, isStuck(11, 'not-running', 'no-promotable-replica')],
  ])('a promotion score may take %s', ([, state, reactionTimeoutMs, expected]) => {
    const expectations = [{ ...promotableWeb, needsSuccessor: true }];

    expect(simulatePeriods([{ story: { 0: state }, limits: { reactionTimeoutMs } }], { expectations })).toMatchObject(
      expected,
    );
  });

  test('a healthy cluster is not stuck while it proves to be steady', () => {
    expect(simulatePeriods([{ story: { 0: 'A-' }, limits: { steadyMs: 35_000 } }])).toMatchObject(settles(35));
  });
});

describe('during a fault', () => {
  test.for<Row>([
    ['a busy cluster is given time to fail over', { 0: ['O-', busy], 20: 'OA' }, settles(21)],
    [
      'the victim’s stopped stack does not shorten the timeout',
      { 0: ['--', stackStopped] },
      isStuck(11, 'not-running'),
    ],
    ['new failures do not delay the verdict', buildStory((n) => ['OA', { failed: [String(n)] }]), settles(1)],
    ['a suspected split-brain needs more samples', { 0: 'pA', 1: '-A' }, settles(2)],
    ['a proven split-brain is not waited out', { 0: 'AA' }, settles(1, 'split-brain')],
  ])('%s', ([, story, expected]) => {
    expect(simulateFault({ story })).toMatchObject(expected);
  });

  test('a new leader must remain stable for a while', () => {
    const fault = { story: { 0: 'O--', 2: 'OA-', 5: 'O-A' }, limits: { steadyMs: 5000 } };

    expect(simulateFault(fault, { fences: false })).toMatchObject(settles(10));
  });

  test.for<Row>([
    ['allows any move', { 0: 'A-', 3: '--', 9: '-A' }, settles(15)],
    ['allows no second instance', { 0: 'A-', 9: 'AA' }, settles(15, 'split-brain')],
  ])('one that requires no reaction runs its full duration and %s', ([, story, expected]) => {
    const rule = { reaction: 'may-move', detectedBy: 'node-loss' } as const;

    expect(simulateFault({ story, limits: { steadyMs: 15_000 } }, { rule })).toMatchObject(expected);
  });
});

describe('after a fault is cleared', () => {
  const simulateRecovery = (story: StateTimeline, ...later: readonly ScriptedPeriod[]) =>
    simulateFault({ story: { 0: 'OA' } }, {}, { after: 'end', story, limits: { stepDownMs: 10_000 } }, ...later);
  const needs = (recoveryAction: string, second: number) => ({
    ...settles(second, 'inconclusive'),
    progress: { state: 'settled', recoveryAction },
  });

  test.for<Row>([
    ['the guest rejoins automatically', { 0: 'BA', 20: 'rA' }, settles(21)],
    [
      'lab starts the stack only after sampling the guest',
      { 0: ['BA', stackStopped], 20: ['rA', stackStopped] },
      needs('start', 21),
    ],
    ['lab boots a guest that is off', { 0: 'OA' }, needs('boot', 1)],
    ['lab boots a guest even if the service is down without it', { 0: 'O-' }, needs('boot', 1)],
    [
      'lab does not boot a guest while fencing is pending',
      { 0: ['OA', { unclean: ['a'] }], 5: 'OA' },
      needs('boot', 6),
    ],
    [
      'lab does not intervene if a unit starts the resource at boot',
      { 0: ['BA', stackStopped], 3: ['RA', stackStopped] },
      isStuck(9, 'split-brain', { type: 'split-brain', phase: 'recovery', persists: true }),
    ],
    [
      'lab does not intervene if the resource state is unknown',
      { 0: ['qA', stackStopped] },
      isStuck(6, 'inconclusive'),
    ],
  ])('%s', ([, story, expected]) => {
    expect(simulateRecovery(story)).toMatchObject(expected);
  });

  test('lab does not start the units of a service without fencing', () => {
    const end = { after: 'end', story: { 0: ['rA', stackStopped] } } as const;

    expect(simulateFault({ story: { 0: 'ZA' } }, { fences: false }, end)).toMatchObject(isStuck(6, 'unhealthy'));
  });

  test.for<[string, object]>([
    ['rA', settles(1)],
    ['r-', isStuck(11, { type: 'not-running', phase: 'recovery' })],
  ])('the state after the last intervention decides: %s', ([state, expected]) => {
    const boot = { after: 'boot', story: { 0: ['rA', stackStopped] } } as const;

    expect(simulateRecovery({ 0: 'OA' }, boot, { after: 'start', story: { 0: state } })).toMatchObject(expected);
  });

  test.for<[number, object]>([
    [5, needs('start', 1)],
    [6, isStuck(6, 'unhealthy')],
  ])('the number of interventions is limited: %i', ([length, expected]) => {
    const story = { 0: ['rA', stackStopped] } as const;
    const starts = Array.from({ length }, (): ScriptedPeriod => ({ after: 'start', story }));

    expect(simulateRecovery(story, ...starts)).toMatchObject(expected);
  });

  test.for<[string, object]>([
    ['OA', settles(1, { type: 'unhealthy', detail: 'no memory', persists: true })],
    ['O-', isStuck(11, 'unhealthy', 'not-running')],
  ])('a failed intervention is not repeated, and the other nodes must provide the service: %s', ([state, expected]) => {
    expect(simulateRecovery({ 0: 'OA' }, { after: 'boot', story: { 0: state }, error: 'no memory' })).toMatchObject(
      expected,
    );
  });

  test('a recovery does not erase a failed failover', () => {
    expect(simulateFault({ story: { 0: 'O-' } }, {}, { after: 'end', story: { 0: 'rA' } })).toMatchObject(
      settles(1, { type: 'not-running', phase: 'fault' }),
    );
  });
});

describe('hasConverged', () => {
  test.for<[string, ScriptedPeriod, boolean]>([
    ['healthy', { story: { 0: 'rA' } }, true],
    ['stuck', { story: { 0: 'r-' } }, false],
    ['waiting for a boot', { story: { 0: 'OA' } }, false],
    ['after a failed repair', { story: { 0: 'rA' }, error: 'x' }, false],
  ])('considers only how a history ends: %s', ([, end, expected]) => {
    const { history } = simulateFault({ story: { 0: 'O-' } }, {}, { after: 'end', ...end });

    expect(hasConverged(history)).toBe(expected);
  });

  test('is false for an empty history', () => {
    expect(hasConverged(simulatePeriods([]).history)).toBe(false);
  });
});

test.for<[string, StateTimeline, number]>([
  ['has failed over', { 0: 'A-', 2: '--', 4: '-A' }, 4],
  ['has failed over, and then opened its port', { 0: '--', 2: ['-A', { refusals: [refusal] }], 6: '-A' }, 6],
  ['is stuck', { 0: 'A-', 3: '--' }, 3],
])('requests count from when the cluster last changed if it %s', ([, story, second]) => {
  const { history } = simulateFault({ story });

  expect(getSettledAt(history)).toBe(Number(history.periods[1]?.at) + 1000 * second);
});

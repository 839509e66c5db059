import { describe, expect, test } from 'vitest';
import type { FailoverRule, FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { checkSplitBrain } from '../../../src/experiment/verdict/checkers/split-brain.ts';
import { checkUnexpectedFencing } from '../../../src/experiment/verdict/checkers/unexpected-fencing.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { markUnanswered, readOperation, writeOperation } from '../client-operations.ts';
import {
  buildClusterSample,
  buildFailedAction,
  ip,
  type ScriptedState,
  simulateFault,
  simulatePeriods,
  type StateTimeline,
  web,
} from './scripted-history.ts';
import { isStuck, settles, toPatterns, type ViolationPattern } from './period-endings.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';

const getLastPeriod = ({ periods }: FaultHistory) => assertDefined(periods.at(-1), 'a period');

describe('split-brain', () => {
  const overlap = (resource: string, guest = 'b') => ({ resource, guest });
  const onAAndB = { type: 'split-brain', resource: 'web', state: 'runs', nodes: ['a', 'b'] };

  /** Checks exactly these samples. Before them, the resources were active on a. */
  function checkSamples(states: readonly ScriptedState[], { intervalMs = 1000, stepDownMs = 0, fences = true } = {}) {
    const { history } = simulateFault(
      { story: { 0: '-A-/-A-' }, limits: { stepDownMs } },
      { fences, expectations: [web, ip] },
    );
    const period = getLastPeriod(history);
    const samples = states.map((state, n) => buildClusterSample(state, period.at + n * intervalMs));
    return checkSplitBrain(history, { ...period, samples });
  }

  test.for<[string, ScriptedState[]]>([
    ['two consecutive samples', ['AA-', 'AA-']],
    ['many samples, but reported once', ['AA', 'AA', 'AA', 'AA']],
    ['a partly active group', ['Ap', 'Ap']],
    ['one sample, if a node holds the resource before and after it', ['A-', 'AA', 'A-']],
    ['an overlap that the listeners saw', [['A--', { overlaps: [overlap('web'), overlap('db', 'c')] }]]],
    ['a takeover from a frozen node that was not fenced', ['ZA', 'ZA']],
    ['a resource that starts at boot', ['BA', 'RA', 'RA']],
  ])('is proven by %s', ([, states]) => {
    expect(checkSamples(states)).toMatchObject([onAAndB]);
  });

  test.for<[string, ScriptedState[]]>([
    ['the first sample alone', ['AA', 'A-']],
    ['the last sample alone', ['A-', 'AA']],
    ['a sample taken mid-failover', ['A-', 'AA', '-A']],
    ['a frozen node without resources', ['-AZ', '-AZ']],
    ['a failed probe', ['?A', '?A']],
    ['another resource’s overlap', [['AA', { overlaps: [overlap('db')] }]]],
    ['one sample each of two resources', ['A-/AA', 'AA/-A']],
  ])('is not proven by %s', ([, states]) => {
    expect(checkSamples(states)).toEqual([]);
  });

  test('is not proven if the resource had time to move away and back', () => {
    expect(checkSamples(['A-', 'AA', 'A-'], { intervalMs: 1001 })).toEqual([]);
  });

  test('is reported for each resource', () => {
    expect(checkSamples(['AA/AA', 'AA/AA'])).toMatchObject([{ resource: 'web', reasons: [] }, { resource: 'ip' }]);
  });

  test('does not count the frozen leader of a service without fencing', () => {
    expect(checkSamples(['ZA', 'ZA'], { fences: false })).toEqual([]);
  });

  test.for<[string, string[], object[]]>([
    ['is given time to step down', ['AA', 'AA', '-A'], []],
    ['must step down promptly', ['AA', 'AA', 'AA'], [onAAndB]],
    ['gets no time if it has rebooted', ['RA', 'RA'], [onAAndB]],
    ['still gets time if a bystander has rebooted', ['AAr', 'AAr'], []],
  ])('a former leader %s', ([, states, expected]) => {
    expect(checkSamples(states, { stepDownMs: 2000, fences: false })).toMatchObject(expected);
  });
});

describe('failed actions', () => {
  test.for<[string, boolean]>([
    ['monitor not running (failed)', true],
    ['probe not installed', false],
    ['probe error (monitor not running)', false],
  ])('before the fault, "%s" is a violation: %s', ([what, isViolation]) => {
    const before = { story: { 0: 'A-' }, failures: [buildFailedAction('a', what)] };

    const { violations } = simulatePeriods([before, { after: 'fault', story: { 0: 'OA' } }]);

    expect(violations).toMatchObject(isViolation ? [{ type: 'action-failed', phase: 'setup', action: 'monitor' }] : []);
  });

  test.for<[Partial<FailoverRule>, string, string, boolean]>([
    [{ recoversWithoutFencing: true }, 'a', 'stop error', true],
    [{ recoversWithoutFencing: true }, 'b', 'monitor error', true],
    [{ recoversWithoutFencing: true }, 'b', 'probe not installed', false],
    [{ recoversWithoutFencing: true }, 'b', 'start probe not installed', true],
    [{ breaksResource: true }, 'a', 'monitor not running', false],
    [{ breaksResource: true }, 'a', 'demote not running', false],
    [{ breaksResource: true }, 'a', 'stop the monitor hangs', true],
    [{}, 'b', 'start error', true],
    [{}, 'b', 'monitor cannot start it', false],
    [{}, 'a', 'stop error', false],
    [{ reaction: 'one-side-wins' }, 'b', 'start error', false],
  ])('under the rule %j, a failure on %s of "%s" is a violation: %s', ([rule, node, what, isViolation]) => {
    const failure = buildFailedAction(node, what);

    const { violations } = simulateFault({ story: { 0: '-A' }, failures: [failure] }, { rule });

    expect(violations).toMatchObject(
      isViolation ? [{ type: 'action-failed', node, primitive: 'server', detail: failure.message }] : [],
    );
  });

  test('do not mask a resource that stays down', () => {
    const failures = [buildFailedAction('b', 'start error')];

    expect(simulateFault({ story: { 0: '--' }, failures })).toMatchObject(isStuck(11, 'action-failed', 'not-running'));
  });
});

describe('fencing', () => {
  test.for<[string, Partial<FailoverRule>, StateTimeline, string[]]>([
    ['may follow a hard fault', {}, { 0: 'rA' }, []],
    ['need not follow a graceful fault', { recoversWithoutFencing: true }, { 0: '-A' }, []],
    ['must not follow a graceful fault', { recoversWithoutFencing: true }, { 0: 'A-', 2: 'BA' }, ['a']],
    ['may follow a graceful fault if so configured', { recoversWithoutFencing: true, mayFence: true }, { 0: 'rA' }, []],
    ['may hit either side of a partition', { fencingCandidates: ['a', 'b'] }, { 0: 'AO' }, []],
    ['must not hit both sides', { fencingCandidates: ['a', 'b'] }, { 0: 'AO', 1: 'OO' }, ['a']],
    ['must not hit the survivor', { fencingCandidates: ['a'] }, { 0: 'AO' }, ['b']],
  ])('%s', ([, rule, story, nodes]) => {
    const { history } = simulateFault({ story }, { rule });

    expect(checkUnexpectedFencing(history, getLastPeriod(history))).toEqual(
      nodes.map((node) => ({ type: 'unexpected-fencing', node, expected: rule.fencingCandidates ?? [] })),
    );
  });
});

describe('a fault', () => {
  const end = { after: 'end', story: { 0: '-A' } } as const;

  test.for<[string, object[]]>([
    ['OA', []],
    ['ZA', []],
    ['-A', [{ type: 'inconclusive', node: 'a', phase: 'fault' }]],
  ])('that halts its victim must show while it is active: %s', ([state, expected]) => {
    expect(
      simulateFault({ story: { 0: state } }, { fences: false, rule: { halts: true } }, end).violations,
    ).toMatchObject(expected);
  });

  test('that cannot be injected proves nothing', () => {
    expect(simulatePeriods([{ story: { 0: 'A-' } }, end], { injectionError: 'no tc' }).violations).toMatchObject([
      { type: 'inconclusive', detail: 'no tc' },
    ]);
  });

  test('that cannot be cleared proves nothing', () => {
    expect(simulateFault({ story: { 0: '-A' } }, {}, { ...end, error: 'no tc' })).toMatchObject(
      settles(1, 'inconclusive'),
    );
  });
});

describe('failback', () => {
  test.for<[string, string, string, boolean, object[]]>([
    [
      'is reported if the rebooted node takes over again',
      'OA',
      'A-',
      false,
      [{ resource: 'web', node: 'a', successor: 'b' }],
    ],
    ['is left to the configuration check with Pacemaker', 'OA', 'A-', true, []],
    ['is not reported if the new leader stays', 'OA', 'rA', false, []],
    ['is not reported if both lead', 'OA', 'RA', false, []],
    ['is not reported if a third node takes over', 'OA-', 'r-A', false, []],
    ['is not reported if there was no failover', 'O-', 'A-', false, []],
    ['is not reported after a freeze', 'ZA', 'A-', false, []],
  ])('%s', ([, during, after, fences, expected]) => {
    const fault = { story: { 0: during.replace('A', '-'), 2: during } };

    const { violations } = simulateFault(
      fault,
      { fences },
      { after: 'end', story: { 0: during.replace(/./, 'B'), 2: after } },
    );

    expect(violations.filter(({ type }) => type === 'failback')).toMatchObject(expected);
  });
});

describe('clients', () => {
  const writes = [writeOperation(1, 0, 1), writeOperation(2, 2, 3), writeOperation(3, 4, 5)];

  test.for<[string, ClientOperation[], ViolationPattern[]]>([
    ['read all their writes', [...writes, readOperation(6, 1, 2, 3)], []],
    [
      'may lose an unacknowledged write',
      [markUnanswered(writeOperation(9, 0, 0)), ...writes, readOperation(6, 1, 2, 3)],
      [],
    ],
    ['lose writes', [...writes, readOperation(6, 1)], [{ type: 'lost-writes', count: 2, acknowledged: 3 }]],
    [
      'miss writes temporarily',
      [...writes, readOperation(6), readOperation(8), readOperation(10, 1, 2)],
      [
        { type: 'lost-writes', count: 1 },
        { type: 'stale-reads', count: 2 },
      ],
    ],
    ['read a write twice', [...writes, readOperation(6, 1, 2, 2, 3)], [{ type: 'duplicate-writes', count: 1 }]],
    [
      'write to two instances',
      [
        writeOperation(1, 0, 1, 'a'),
        writeOperation(2, 2, 3, 'b'),
        writeOperation(3, 4, 5, 'a'),
        readOperation(6, 1, 2, 3),
      ],
      [{ type: 'concurrent-writers', instances: ['a', 'b'] }],
    ],
    ['wait exactly as long as allowed', [{ ...readOperation(99), from: 0 }], []],
    ['wait too long', [{ ...readOperation(100), from: 0 }], [{ type: 'downtime', ms: 101, limitMs: 100 }]],
    ['prove nothing if the final read fails', [...writes, markUnanswered(readOperation(6))], ['inconclusive']],
    ['prove nothing without a read', writes, ['inconclusive']],
    ['prove nothing without requests', [], ['inconclusive']],
    [
      'see several violations at once',
      [...writes, { ...readOperation(6, 1, 1), to: 200 }],
      ['lost-writes', 'duplicate-writes', 'downtime'],
    ],
  ])('%s', ([, operations, expected]) => {
    const clients = { operations, began: 0, maxDowntimeMs: 100 };

    const { violations } = simulateFault({ story: { 0: 'OA' } }, { clients }, { after: 'end', story: { 0: 'rA' } });

    expect(violations).toMatchObject(toPatterns(expected));
  });

  test('must be able to read after the failover and after the recovery', () => {
    const period = { story: { 0: '-A' }, hasReadFailed: true };

    expect(simulateFault(period, {}, { after: 'end', ...period }).violations).toEqual([
      { type: 'read-failed', movedTo: 'b', phase: 'fault', persists: false },
      { type: 'read-failed', movedTo: 'b', phase: 'recovery', persists: true },
    ]);
  });
});

describe('a history is inconclusive', () => {
  test('without periods', () => {
    expect(simulatePeriods([]).violations).toMatchObject([{ type: 'inconclusive' }]);
  });

  test.for([0, 1])('if its periods have %i samples', (count) => {
    const { history } = simulateFault({ story: { 0: 'OA' } }, { fences: false });
    const periods = history.periods.map((period) => ({ ...period, samples: period.samples.slice(0, count) }));

    expect(checkHistory({ ...history, periods })).toMatchObject(toPatterns(['inconclusive', 'inconclusive']));
  });
});

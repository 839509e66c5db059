import { describe, expect, test } from 'vitest';
import type { FailedAction } from '../../../src/experiment/history/fault-history.ts';
import { findKnownFailure, judgeScenario } from '../../../src/experiment/verdict/policy.ts';
import { toScenarioResults } from '../../../src/experiment/report/wording/results.ts';
import {
  buildFailedAction,
  type HistoryOverrides,
  promotableWeb,
  type ScriptedPeriod,
  type ScriptedState,
  simulateFault,
  simulatePeriods,
  web,
} from './scripted-history.ts';
import { buildRecord, judgeHistory } from './records.ts';

const cluster: HistoryOverrides = {
  canRejoin: true,
  expectations: [promotableWeb],
  rule: { recoversWithoutFencing: true },
};
const failover = { story: { 0: '-A' } };
const isOut = { out: { a: 'Pacemaker is not running on a' } };

describe('after a failover from a to b, the next recovery action', () => {
  test.for<[string, string | undefined, ScriptedState, HistoryOverrides]>([
    ['the instance on a is stopped', 'rejoin', '-A', {}],
    ['a has rebooted and is not in the cluster yet', 'rejoin', ['rA', isOut], {}],
    ['a is still off', 'boot', 'OA', {}],
    ['there is no new primary to copy from', 'start', ['r-', isOut], {}],
    ['a is running as a replica', undefined, 'sA', {}],
    ['a is the primary again', undefined, 'As', {}],
    ['the resource is not promotable', undefined, '-A', { expectations: [web] }],
    ['lab.yaml has no cluster.rejoin', undefined, '-A', { canRejoin: undefined }],
  ])('if %s is %s', ([, recoveryAction, state, overrides]) => {
    const { progress } = simulateFault(failover, { ...cluster, ...overrides }, { after: 'end', story: { 0: state } });

    expect(progress).toEqual({ state: 'settled', recoveryAction });
  });
});

describe('with cluster.rejoin', () => {
  const [beforeRejoin, afterRejoin] = [3_000_000, 4_000_001];
  const failure = (guest: string, what: string, at: number): FailedAction => ({
    ...buildFailedAction(guest, what),
    at,
  });
  function judge(failures: readonly FailedAction[], rejoin: Partial<ScriptedPeriod> = {}) {
    const { history } = simulateFault(
      failover,
      cluster,
      { after: 'end', story: { 0: '-A' }, failures: failures.filter(({ at }) => at === beforeRejoin) },
      { after: 'rejoin', story: { 0: 'sA' }, failures, ...rejoin },
    );
    return judgeHistory(history, { exemptions: [], packagedAgentIds: ['server'] }).findings;
  }

  test.for(['start error', 'monitor not running'])(
    '"%s" on the former primary is expected before the procedure',
    (what) => {
      expect(judge([failure('a', what, beforeRejoin)])).toEqual([]);
    },
  );

  test.for<[string, FailedAction]>([
    ['a start after the procedure', failure('a', 'start error', afterRejoin)],
    ['a stop', failure('a', 'stop error', beforeRejoin)],
    ['a start on another node', failure('b', 'start error', beforeRejoin)],
  ])('%s must still succeed', ([, failed]) => {
    expect(judge([failed])).toEqual(['failed action-failed']);
  });

  test('a procedure that fails is a failure', () => {
    expect(judge([], { story: { 0: '-A' }, error: 'exit code 1' })).toEqual(['failed unhealthy']);
  });

  test('a crashed primary that is still disconnected afterwards is a failure, not a warning', () => {
    const disconnectedReplicas = [{ resource: 'web', guest: 'a', primary: 'b' }];
    const { history } = simulateFault(
      { story: { 0: 'OA' } },
      { ...cluster, rule: {} },
      { after: 'end', story: { 0: 'rA' } },
      { after: 'rejoin', story: { 0: ['rA', { disconnectedReplicas }] } },
    );

    expect(judgeHistory(history).findings).toEqual(['failed replica-disconnected']);
  });
});

test.for<[string, boolean, FailedAction, HistoryOverrides]>([
  ['the former primary fails to start', true, buildFailedAction('a', 'start error'), {}],
  ['the former primary fails to stop', false, buildFailedAction('a', 'stop error'), {}],
  ['another node fails to start', false, buildFailedAction('b', 'start error'), {}],
  ['the resource is not promotable', false, buildFailedAction('a', 'start error'), { expectations: [web] }],
  ['lab.yaml already has it', false, buildFailedAction('a', 'start error'), { canRejoin: true }],
])('if %s, cluster.rejoin is suggested and the other scenarios run: %s', ([, isSuggested, failure, overrides]) => {
  const ending: ScriptedPeriod = { after: 'end', story: { 0: 'sA' }, failures: [failure] };
  const { history } = simulateFault(failover, { ...cluster, canRejoin: undefined, ...overrides }, ending);
  const record = buildRecord('standby', [], { histories: [history] });

  const outcome = judgeScenario(record, { exemptions: [], packagedAgentIds: [] });

  const [result] = toScenarioResults(outcome);
  expect(result?.verdict).toBe('failed');
  expect(result?.hint?.includes('cluster.rejoin') ?? false).toBe(isSuggested);
  expect(findKnownFailure([outcome], { resource: 'web', buildsOn: ['standby'] }) === undefined).toBe(isSuggested);
});

describe('with cluster.health and Pacemaker', () => {
  const failing = (is: 'unhealthy' | 'unclear'): ScriptedState => [
    'As',
    { failedHealthChecks: [{ guest: 'b', is, message: 'b is catching up' }] },
  ];
  const limits = { maxBusyMs: 95_000 };

  test('a replica may take longer to catch up than an idle cluster is given', () => {
    const { violations, second } = simulatePeriods([{ story: { 0: failing('unhealthy'), 60: 'As' }, limits }]);

    expect({ violations, second }).toEqual({ violations: [], second: 61 });
  });

  test.for([
    ['unhealthy', 'unhealthy'],
    ['unclear', 'inconclusive'],
  ] as const)('a result that stays %s is reported as %s', ([is, type]) => {
    expect(simulatePeriods([{ story: { 0: failing(is) }, limits }]).violations).toMatchObject([{ type, node: 'b' }]);
  });
});

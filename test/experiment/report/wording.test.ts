import { describe, expect, test } from 'vitest';
import type { FailureEvidence } from '../../../src/experiment/history/evidence.ts';
import type { ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { describeEvidence } from '../../../src/experiment/report/wording/evidence.ts';
import { describeCauses, describeFinding, summarizeHistory } from '../../../src/experiment/report/wording/findings.ts';
import { formatScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import type { Violation } from '../../../src/experiment/history/violation.ts';
import {
  type HistoryOverrides,
  refusal,
  type ScriptedPeriod,
  type ScriptedState,
  simulateFault,
  simulatePeriods,
} from '../verdict/scripted-history.ts';
import { buildRecord, buildViolation, exempt, listResults } from '../verdict/records.ts';

/* The only verdict tests that depend on wording. */

test.for<[string, Violation]>([
  ['split-brain: web is running on a and b at the same time', buildViolation('split-brain')],
  ['web is not running on any node', buildViolation('not-running')],
  ['web is not promoted on any node', buildViolation('not-running', { state: 'is promoted' })],
  ['web has no leader', buildViolation('not-running', { state: 'has a leader' })],
  ['web is still the leader on a', buildViolation('not-moved', { state: 'has a leader' })],
  ['ip is running on b, but web is running on a', buildViolation('not-colocated')],
  ['web is only running on a', buildViolation('missing-instances')],
  ['the cluster reports that web is running on b, but it is not', buildViolation('state-mismatch')],
  ['web is running on a outside cluster control', buildViolation('state-mismatch', { reportedNodes: [] })],
  ['nginx is unreachable at 10.0.0.9:80 after failover to b', buildViolation('unreachable')],
  ['nginx is unreachable at 10.0.0.9:80 on b', buildViolation('unreachable', { hasMoved: false })],
  ['the web replica on a is not connected to primary b', buildViolation('replica-disconnected')],
  ['no web replica has a promotion score', buildViolation('no-promotable-replica')],
  ['the cluster did not detect the fault within 31.0 s', buildViolation('undetected')],
  ['a was fenced unnecessarily', buildViolation('unexpected-fencing')],
  [
    'a was also fenced, but only one node should have been',
    buildViolation('unexpected-fencing', { expected: ['a', 'b'] }),
  ],
  ['a was fenced, but only b or c should have been', buildViolation('unexpected-fencing', { expected: ['b', 'c'] })],
  ['the cluster did not reach a stable state', buildViolation('unstable')],
  ['3 acknowledged writes lost (10 acknowledged in total)', buildViolation('lost-writes')],
  ['1 acknowledged write temporarily missing from reads (10 acknowledged in total)', buildViolation('stale-reads')],
  ['2 writes stored more than once', buildViolation('duplicate-writes')],
  ['the read client keeps failing', buildViolation('read-failed')],
  ['the read client keeps failing after failover to b', buildViolation('read-failed', { movedTo: 'b' })],
  ['clients got no response for 31.0 s (limit: 30.0 s)', buildViolation('downtime')],
  ['a and b acknowledged writes at the same time', buildViolation('concurrent-writers')],
  ['the crashed web primary on a did not rejoin as a replica', buildViolation('former-primary')],
  ['failback from b to the rebooted a caused a second outage', buildViolation('failback', { phase: 'recovery' })],
  ['before any fault, start failed', buildViolation('action-failed', { phase: 'setup' })],
  ['start failed', buildViolation('action-failed', { phase: 'fault' })],
  ['after the fault was cleared, start failed', buildViolation('action-failed', { phase: 'recovery' })],
])('a finding reads: %s', ([sentence, violation]) => {
  expect(describeFinding({ severity: 'failed', violation, related: [], evidence: [] })).toBe(sentence);
});

describe('evidence', () => {
  const files = { type: 'files', node: 'b', workingNode: 'a', paths: ['/etc/x'] } as const;
  const sockets = { type: 'sockets', node: 'b', server: 'nginx' } as const;
  const localData = { type: 'local-data', node: 'a', directory: '/db' } as const;

  test.for<[string, FailureEvidence]>([
    ['no quorum', { type: 'cluster', detail: 'no quorum' }],
    ['nginx is not listening on any port on b', { ...sockets, sockets: [] }],
    ['nginx listens only on 127.0.0.1 on b', { ...sockets, sockets: ['127.0.0.1'] }],
    ['the firewall on b blocks traffic: drop; reject', { type: 'firewall', node: 'b', rules: ['drop', 'reject'] }],
    ['b lacks /etc/x, which a has', { ...files, difference: 'missing' }],
    ['b has /etc/x, which a does not have', { ...files, difference: 'extra' }],
    ['b differs from a in /etc/x', { ...files, difference: 'different' }],
    [
      "data was written to /db on a's local disk, but only /srv moves with the service",
      { ...localData, mountPoints: ['/srv'] },
    ],
    [
      "data was written to /db on a's local disk, but no filesystem moves with the service",
      { ...localData, mountPoints: [] },
    ],
    [
      "data was written to /db on a's local disk, while /db/ was not mounted",
      { ...localData, mountPoints: ['/d', '/db/'] },
    ],
    ['b logged: oops', { type: 'log', node: 'b', line: 'oops' }],
    ['b logged in /var/log/x: oops', { type: 'log', node: 'b', file: '/var/log/x', line: 'oops' }],
    ['(cannot read the logs: timeout)', { type: 'unavailable', source: 'the logs', reason: 'timeout' }],
  ])('reads: %s', ([sentence, evidence]) => {
    expect(describeEvidence(evidence)).toBe(sentence);
  });
});

describe('a finding’s causes', () => {
  const problem = (detail: string) => buildViolation('unhealthy', { detail });

  test.for<[string, Violation, Violation[], string[]]>([
    ['are at most two distinct related violations', problem('w'), ['w', 'x', 'x', 'y', 'z'].map(problem), ['x', 'y']],
    [
      'omit consequences',
      problem('w'),
      (['not-moved', 'unreachable', 'read-failed', 'downtime'] as const).map((type) => buildViolation(type)),
      [],
    ],
    ['omit later phases', { ...problem('w'), phase: 'fault' }, [{ ...problem('x'), phase: 'recovery' }], []],
    [
      'come from any phase for lost writes',
      buildViolation('lost-writes'),
      [{ ...problem('x'), phase: 'fault' }],
      ['x'],
    ],
    ['fall back to the connection error', buildViolation('unreachable'), [], ['Connection refused']],
    ['prefer anything to the connection error', buildViolation('unreachable'), [problem('x')], ['x']],
  ])('%s', ([, violation, related, causes]) => {
    expect(describeCauses({ severity: 'failed', violation, related, evidence: [] })).toEqual(causes);
  });
});

describe('a one-line summary', () => {
  const splitBrain = 'split-brain: web is running on a and b at the same time';

  test.for<[string, string, ScriptedState]>([
    ['passed', '', 'A-'],
    ['failed', 'x; y', ['A-', { troubles: ['x', 'y', 'x'] }]],
    ['failed', 'b is powered off', 'AO'],
    ['failed', 'b is paused', 'AZ'],
    ['failed', 'b has not finished booting', 'AB'],
    ['failed', 'the cluster cannot fence b', ['A-', { unclean: ['b'] }]],
    ['failed', `${splitBrain}; b briefly held the virtual IP`, ['A-', { overlaps: [{ resource: 'web', guest: 'b' }] }]],
    ['unknown', 'cannot confirm that web is active; cannot read b: no answer', '-U'],
    ['unknown', 'cannot determine whether web is active on b: the probe returned 1', 'A?'],
    [
      'unknown',
      'cannot probe 10.0.0.9:80: no bash',
      ['A-', { refusals: [{ ...refusal, reason: 'no bash', isUnknown: true }] }],
    ],
    [
      'unknown',
      'cannot list the connections on a: no ss',
      ['As', { disconnectedReplicas: [{ resource: 'web', guest: 'a', primary: 'a', error: 'no ss' }] }],
    ],
  ])('of a health check is %s: %s', ([verdict, message, state]) => {
    expect(summarizeHistory(simulatePeriods([{ story: { 0: state } }]).history)).toEqual({
      verdict,
      message,
      warnings: [],
    });
  });

  test.for<[string, string, HistoryOverrides]>([
    [`${splitBrain}; a is frozen but has not been fenced`, 'ZA', {}],
    [`${splitBrain}; web became active on a at boot; the unit is enabled`, 'RA', {}],
    ['the fault did not halt a', '-A', { rule: { halts: true } }],
    ['no node was fenced', '-A', { rule: { fencingCandidates: ['a'] } }],
    ['the cluster does not know that a was fenced', 'OA', { rule: { fencingCandidates: ['a'] } }],
  ])('of a fault reads: %s', ([message, state, cluster]) => {
    expect(summarizeHistory(simulateFault({ story: { 0: state } }, cluster).history).message).toBe(message);
  });
});

describe('a scenario’s results', () => {
  const setup = { story: { 0: 'A-' } };
  const fault = { after: 'fault', story: { 0: 'O-', 4: 'OA' } } as const;
  const end = { after: 'end', story: { 0: 'rA' } } as const;
  const failedFailover = buildViolation('not-running', { phase: 'fault' });
  const fix = { message: 'remove the ban' };

  test.for<[string, ScriptedPeriod[], HistoryOverrides]>([
    ['nothing was recorded', [], {}],
    ['the recording ended before the fault was cleared', [setup, fault], {}],
    ['the recording ended before the cluster settled', [setup, fault, { ...end, story: { 0: 'OA' } }], {}],
    ['cannot clear the fault: no tc', [setup, fault, { ...end, error: 'no tc' }], {}],
    ['the final client read failed', [setup, fault, end], { clients: { operations: [], began: 0, maxDowntimeMs: 1 } }],
  ])('explain missing data: %s', ([message, periods, cluster]) => {
    const histories = [simulatePeriods(periods, cluster).history];

    expect(listResults([buildRecord('power', [], { histories })])[0]?.message).toContain(message);
  });

  test('show a pass with its failover time and recovery actions, followed by its warnings', () => {
    const { history } = simulatePeriods([
      setup,
      fault,
      { ...end, story: { 0: 'OA' } },
      { ...end, after: 'boot', message: 'booted a' },
    ]);

    expect(listResults([buildRecord('power', [buildViolation('risk')], { histories: [history] })])).toMatchObject([
      { verdict: 'passed', message: 'survives power', failoverMs: 4000, ms: 2000, recoveryActions: ['booted a'] },
      { verdict: 'warning', violations: [{ type: 'risk' }] },
    ]);
  });

  test.for<[string, Partial<ScenarioRecord>, string[]]>([
    ['an agent scenario with a warning', { violations: [buildViolation('risk')] }, ['warning']],
    ['a configuration check', { subject: undefined }, []],
    ['a skipped scenario', { skippedAfter: 'standby' }, ['skipped']],
  ])('show no pass for %s', ([, observed, verdicts]) => {
    expect(listResults([buildRecord('x', [], observed)]).map(({ verdict }) => verdict)).toEqual(verdicts);
  });

  test('attach a fix to the availability finding only', () => {
    expect(listResults([buildRecord('power', [buildViolation('lost-writes'), failedFailover], { fix })])).toMatchObject(
      [{ fix: undefined }, { fix }],
    );
  });

  test.for<[string, Violation, Partial<ScenarioRecord>, RegExp]>([
    ['a failed failover', failedFailover, {}, /^the usual remedy$/],
    ['a failed failover with a fix', failedFailover, { fix }, /^$/],
    ['a failed recovery', { ...failedFailover, phase: 'recovery' }, {}, /^$/],
    ['a violation with its own hint', { ...failedFailover, hint: 'own' }, {}, /^own$/],
    ['a former primary', buildViolation('former-primary'), {}, /^set cluster.rejoin in lab.yaml/],
    ['unexpected fencing', buildViolation('unexpected-fencing'), {}, /fails to stop/],
    [
      'a replica that never connected',
      buildViolation('replica-disconnected', { phase: 'setup' }),
      {},
      /cluster\.expectations\.web\.replicas/,
    ],
    ['unexplained lost writes', buildViolation('lost-writes'), {}, /cluster\.accept\.lost-writes/],
    ['late writes', buildViolation('stale-reads'), {}, /cluster\.accept\.stale-reads/],
    ['explained lost writes', buildViolation('lost-writes'), { evidence: [{ type: 'cluster', detail: 'x' }] }, /^$/],
  ])('choose the hint for %s', ([, violation, observed, hint]) => {
    const [result] = listResults([buildRecord('power', [violation], { hint: 'the usual remedy', ...observed })]);

    expect(result?.hint ?? '').toMatch(hint);
  });

  test.for([true, false])('offer to accept split-brain only without fencing (fencing: %s)', (fences) => {
    const { history } = simulateFault({ story: { 0: 'AA' } }, { fences }, end);

    const [result] = listResults([buildRecord('partition', [], { histories: [history] })]);

    expect(result?.hint ?? '').toMatch(fences ? /^$/ : /cluster\.accept\.split-brain/);
  });

  test.for<[string, object]>([
    ['not verified', {}],
    ['cib.xml:3, verified', { location: 'cib.xml:3', verifiedWith: 'power' }],
    ['verified with scenario "move"', { verifiedWith: 'move' }],
  ])('list a failure’s details, with a fix that is %s', ([remark, verification]) => {
    const record = buildRecord('power', [buildViolation('unhealthy'), buildViolation('action-failed')], {
      evidence: [{ type: 'cluster', detail: 'b is banned' }],
      fix: { ...fix, ...verification },
      rerun: 'lab check web',
    });

    expect(listResults([record]).flatMap((result) => formatScenarioResult(result).split('\n'))).toEqual([
      'start failed',
      'cause   a is offline',
      '        b is banned',
      `fix     remove the ban (${remark})`,
      'test    survives power',
      'rerun   lab check web',
    ]);
  });

  test('give an exempt violation its reason instead of a hint or rerun', () => {
    const records = ['power', 'pause'].map((name) =>
      buildRecord(name, [buildViolation('unhealthy', { hint: 'x' })], { rerun: 'lab check' }),
    );

    expect(listResults(records, { exemptions: [exempt('unhealthy')] }).map(formatScenarioResult)).toEqual([
      'a is offline\nnote    accepted\ntest    survives power',
      'survives pause\nnote    same finding as in scenario "power"',
    ]);
  });
});

test('a long log line is shortened', () => {
  expect(describeEvidence({ type: 'log', node: 'a', line: 'x'.repeat(400) })).toBe(`a logged: ${'x'.repeat(300)}…`);
});

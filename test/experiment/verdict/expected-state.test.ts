import { describe, expect, test } from 'vitest';
import type { FailoverRule } from '../../../src/experiment/history/fault-history.ts';
import { findHealthViolations, toUnhealthyViolation } from '../../../src/experiment/verdict/expected-state.ts';
import {
  buildClusterSample,
  type HistoryOverrides,
  ip,
  promotableWeb,
  refusal,
  type ScriptedPeriod,
  type ScriptedState,
  simulateFault,
  simulatePeriods,
  type StateTimeline,
  web,
  webClone,
} from './scripted-history.ts';
import { isStuck, settles, toPatterns, type ViolationPattern } from './period-endings.ts';
import { buildViolation } from './records.ts';

type Row = readonly [
  name: string,
  state: ScriptedState,
  violations: readonly ViolationPattern[],
  cluster?: HistoryOverrides,
];

const service = { expectations: [web, ip] };

describe('a healthy cluster', () => {
  const replica = { resource: 'web', guest: 'b', primary: 'a' };
  const promotable = { expectations: [{ ...promotableWeb, needsSuccessor: true }] };
  const unconfirmed = { type: 'inconclusive', resource: 'web' } as const;
  const unreadable = (node: string) => ({ type: 'inconclusive', node }) as const;

  test.for<Row>([
    ['runs its resource on one node', 'A-', []],
    ['may run a clone on all nodes', 'AA', [], { expectations: [webClone] }],
    ['must run its resource', '--', [{ type: 'not-running', resource: 'web', state: 'runs' }]],
    ['must run all of a group', 'p-', ['not-running']],
    ['must not run its resource twice', 'AA', ['split-brain']],
    ['has no powered-off guest', 'AO', [{ type: 'unhealthy', node: 'b' }]],
    ['has no paused guest', 'AZ', [{ type: 'unhealthy', node: 'b' }]],
    ['has no booting guest', 'AB', [{ type: 'unhealthy', node: 'b' }]],
    ['runs its stack everywhere', ['A-', { out: { b: 'b is out' } }], [{ type: 'unhealthy', detail: 'b is out' }]],
    ['reports no problem', ['A-', { troubles: ['x'] }], [{ type: 'unhealthy', detail: 'x' }]],
    ['is idle', ['A-', { isBusy: true }], ['unstable']],
    ['has no node left to fence', ['A-', { unclean: ['b'], isBusy: true }], [{ type: 'fencing', node: 'b' }]],
    ['has its virtual IP on the server’s node', 'A-/A-', [], service],
    ['must not have its virtual IP elsewhere', 'A-/-A', [{ type: 'not-colocated', resource: 'ip' }], service],
    ['accepts connections', ['-A', { refusals: [refusal] }], [{ type: 'unreachable', resource: 'web', node: 'b' }]],
    ['need not serve an untested resource', ['A-', { refusals: [{ ...refusal, resources: ['db'] }] }], []],
    [
      'is unproven if a connection cannot be tested',
      ['A-', { refusals: [{ ...refusal, isUnknown: true }] }],
      ['inconclusive'],
    ],
    ['is unproven if a probe fails', 'A?', [{ ...unreadable('b'), resource: 'web' }]],
    ['is unproven if a guest is unresponsive', 'AU', [unreadable('b')]],
    ['may be running its resource on an unresponsive guest', '-U', [unconfirmed, unreadable('b')]],
    [
      'has connected replicas',
      ['As', { disconnectedReplicas: [replica] }],
      [{ type: 'replica-disconnected', resource: 'web', node: 'b', primary: 'a' }],
    ],
    [
      'is unproven if connections cannot be listed',
      ['As', { disconnectedReplicas: [{ ...replica, error: '' }] }],
      [unconfirmed],
    ],
    ['has a replica with a promotion score', ['As', { promotionCandidates: { web: ['a', 'b'] } }], [], promotable],
    [
      'needs more than the primary’s score',
      ['As', { promotionCandidates: { web: ['a'] } }],
      [{ type: 'no-promotable-replica', resource: 'web' }],
      promotable,
    ],
    [
      'cannot promote a stopped instance or unknown node',
      ['A-', { promotionCandidates: { web: ['b', 'x'] } }],
      ['no-promotable-replica'],
      promotable,
    ],
    [
      'cannot promote on a powered-off guest',
      ['AO', { promotionCandidates: { web: ['b'] } }],
      ['unhealthy', 'no-promotable-replica'],
      promotable,
    ],
    [
      'cannot use another resource’s score',
      ['As', { promotionCandidates: { db: ['b'] } }],
      ['no-promotable-replica'],
      promotable,
    ],
    ['cannot promote without scores', 'As', ['no-promotable-replica'], promotable],
  ])('%s', ([, state, violations, cluster]) => {
    const history = { fences: true, expectations: cluster?.expectations ?? [web], periods: [] };

    expect(findHealthViolations(history, buildClusterSample(state))).toMatchObject(toPatterns(violations));
  });

  test.for<[string, string[] | undefined, ViolationPattern[]]>([
    ['--', ['a'], [{ type: 'state-mismatch', nodes: [], reportedNodes: ['a'], node: 'a', reasons: [] }]],
    ['A-', undefined, [{ type: 'state-mismatch', nodes: ['a'], reportedNodes: [] }]],
    ['A-U', ['b'], ['state-mismatch', unreadable('c')]],
    ['-U', ['a'], ['state-mismatch', unreadable('b')]],
    ['?-', ['a'], [unconfirmed, unreadable('a')]],
    ['-?', ['a', 'b'], [unconfirmed, unreadable('b')]],
    ['U-', ['a'], [unconfirmed, unreadable('a')]],
    ['--', ['a stranger'], [unconfirmed]],
    ['A-', ['a', 'b'], []],
  ])('is not taken at its word: the guests show %s, and it reports %j', ([letters, nodes, violations]) => {
    const sample = buildClusterSample([letters, { active: nodes ? { web: nodes } : {} }]);

    expect(findHealthViolations({ fences: true, expectations: [web], periods: [] }, sample)).toMatchObject(
      toPatterns(violations),
    );
  });

  test('is contradicted with the probe’s explanation', () => {
    const a = { power: 'on', boots: 0, resources: { web: { is: 'inactive', why: 'no PID file' } } } as const;
    const sample = { ...buildClusterSample('A'), guests: { a } };

    expect(findHealthViolations({ fences: true, expectations: [web], periods: [] }, sample)).toMatchObject([
      { type: 'state-mismatch', reasons: ['no PID file'] },
    ]);
  });
});

describe('during a fault on a', () => {
  const partition = { rule: { reaction: 'one-side-wins' } } as const;
  const noQuorum = { obstacles: ['no quorum'] };

  test.for<Row>([
    ['another node takes over', 'OA', []],
    ['the victim may still be booting', 'BA', []],
    ['no node takes over', 'O-', [{ type: 'not-running', phase: 'fault', persists: false }]],
    ['the resource does not move', 'A-', [{ type: 'not-moved', nodes: ['a'] }]],
    ['the resource moves without the cluster’s knowledge', ['-A', { active: {} }], ['state-mismatch']],
    ['the cluster’s stale view of the victim is ignored', ['O-', { active: { web: ['a'] } }], ['not-running']],
    ['obstacles are reported', ['O-', noQuorum], ['not-running', { type: 'unhealthy', detail: 'no quorum' }]],
    [
      'an unhealthy victim is no obstacle',
      ['O--', { obstacles: ['a is down', 'b is down'] }],
      ['not-running', { node: 'b' }],
      { rule: { victims: ['a', 'c'] } },
    ],
    ['obstacles are ignored if the failover succeeds', ['OA', { ...noQuorum, troubles: ['lacks a'] }], []],
    [
      'obstacles are ignored if the resource state is unknown',
      ['O?', { ...noQuorum, active: { web: ['b'] } }],
      ['inconclusive', 'inconclusive'],
    ],
    ['fencing must complete', ['OA', { unclean: ['a'] }], [{ type: 'fencing', node: 'a' }]],
    ['the resource state on the victim is unknown', '?A', ['inconclusive']],
    ['the victim is unresponsive', 'UA', ['inconclusive']],
    ['an unresponsive victim does not excuse a missing failover', 'U-', ['not-running', 'inconclusive']],
    ['the new server is unreachable', ['OA', { refusals: [refusal] }], [buildViolation('unreachable')]],
    [
      'a restarted server is unreachable',
      ['A-/A-', { refusals: [{ ...refusal, guest: 'a' }] }],
      [{ type: 'unreachable', hasMoved: false }],
      { ...service, rule: { reaction: 'restarts' } },
    ],
    ['the victim may win a partition', 'Ar', [], partition],
    ['the victim wins only if all other nodes are fenced', 'AO-', ['not-moved'], partition],
    ['the victim cannot win without a partition', 'AO', ['not-moved']],
    ['the victim cannot win without fencing', 'AO', ['not-moved'], { ...partition, fences: false }],
    ['a restart may be on the same node', 'A-', [], { rule: { reaction: 'restarts' } }],
    ['an unaffected resource need not react', 'O-', [], { rule: { affectedResources: [] } }],
    ['the virtual IP follows its server', '-A/-A', [], service],
    ['the virtual IP stays behind', '-A/A-', [{ type: 'not-colocated', resource: 'ip' }], service],
    ['the server stays behind', 'A-/-A', ['not-colocated'], { ...service, rule: { affectedResources: ['ip'] } }],
  ])('%s', ([, state, violations, cluster]) => {
    expect(simulateFault({ story: { 0: state } }, cluster).violations).toMatchObject(toPatterns(violations));
  });

  test.for<[StateTimeline, FailoverRule['reaction'], object]>([
    [{ 0: '-A', 4: 'AA' }, 'restarts', settles(5)],
    [{ 0: '-A' }, 'restarts', isStuck(11, { type: 'missing-instances', resource: 'web', nodes: ['b'] })],
    [{ 0: '--' }, 'restarts', isStuck(11, 'not-running')],
    [{ 0: '-A' }, 'moves', settles(1)],
  ])('a clone has restarted only once all its instances have: %j, %s', ([story, reaction, expected]) => {
    const periods: ScriptedPeriod[] = [{ story: { 0: 'A-', 1: 'AA' } }, { after: 'fault', story }];

    expect(simulatePeriods(periods, { expectations: [webClone], rule: { reaction } })).toMatchObject(expected);
  });

  test('a clone has failed over if its virtual IP has moved', () => {
    const periods: ScriptedPeriod[] = [
      { story: { 0: 'AA/A-' } },
      { after: 'fault', story: { 0: ['-A/-A', { refusals: [refusal] }] } },
    ];

    expect(simulatePeriods(periods, { expectations: [webClone, ip] }).violations).toMatchObject([{ hasMoved: true }]);
  });
});

test.for<[string, string | undefined]>([
  ['b: no link to a', 'b'],
  ['the unit is off on a, and disabled', 'a'],
  ['bad constructor', undefined],
])('the node at fault in "%s" is %s', ([detail, node]) => {
  expect(toUnhealthyViolation(buildClusterSample('A-'), detail)).toEqual({ type: 'unhealthy', detail, node });
});

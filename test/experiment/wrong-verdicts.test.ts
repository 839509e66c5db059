import { describe, expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { deriveServiceEndpoints } from '../../src/experiment/observer/endpoints.ts';
import { parseServiceLab } from '../drivers/clusters/service-fixture.ts';
import { markUnanswered, readOperation, writeOperation } from './client-operations.ts';
import { groupXml, orderXml, parseCibResources, primitiveXml, unitXml, virtualIpXml } from './clusters/cib-fixture.ts';
import { buildGuestFacts, buildSocket } from './observer/network-facts.ts';
import {
  buildFailedAction,
  promotableWeb,
  simulateFault,
  simulatePeriods,
  webClone,
} from './verdict/scripted-history.ts';
import { buildRecord, buildViolation, exempt, judgeHistory, judgeRecord, listResults } from './verdict/records.ts';
import { parseAcceptedRisks } from '../../src/experiment/run/policy-settings.ts';

/* Verdicts that depend on the checkers, the exemptions and the policy working together. */

describe('false passes', () => {
  const packaged = { packagedAgentIds: ['server'] };
  const promotable = { expectations: [promotableWeb] };
  const crash = { reaction: 'restarts', recoversWithoutFencing: true, breaksResource: true } as const;
  const failures = [buildFailedAction('a', 'start error')];

  test('a service must accept writes again after a failover', () => {
    const readOnly = Array.from({ length: 120 }, (_, n) => [
      markUnanswered(writeOperation(n + 2, 1000 * n + 2, 1000 * n + 3)),
      readOperation(1000 * n + 4, 1),
    ]);
    const clients = { operations: [writeOperation(1, 0, 1), ...readOnly.flat()], began: 0, maxDowntimeMs: 60_000 };

    const { history } = simulateFault({ story: { 0: 'OA' } }, { clients }, { after: 'end', story: { 0: 'rA' } });

    expect(judgeHistory(history).exitCode).toBe(1);
  });

  test('a former primary’s failed probe does not hide that there is no primary', () => {
    const { history } = simulateFault(
      { story: { 0: 'OA' }, failures: [buildFailedAction('a', 'stop error')] },
      { ...promotable, rule: crash },
      { after: 'end', story: { 0: ['q-', { out: { a: 'Pacemaker is not running on a' } }] } },
    );

    expect(judgeHistory(history, packaged).exitCode).toBe(1);
  });

  test('a former primary’s failed restart does not hide another disconnected replica', () => {
    const disconnectedReplicas = [{ resource: 'web', guest: 'c', primary: 'b' }];

    const { history } = simulateFault(
      { story: { 0: 'OAs' } },
      promotable,
      { after: 'end', story: { 0: ['rAs', { out: { a: 'Pacemaker is not running on a' }, disconnectedReplicas }] } },
      { after: 'start', story: { 0: ['rAs', { disconnectedReplicas }] }, failures, error: 'server failed to start' },
    );

    expect(judgeHistory(history, packaged).exitCode).toBe(1);
  });

  test('a former primary does not excuse another failed resource', () => {
    const { history } = simulateFault({ story: { 0: 'OA' } }, promotable, {
      after: 'end',
      story: { 0: ['rA', { troubles: ['failed resources: fence-b, server'] }] },
      failures,
    });

    expect(judgeHistory(history, packaged).exitCode).toBe(1);
  });

  test('a primary that restarted in place does not excuse the lack of a successor', () => {
    const scoredOn = (...nodes: string[]) => ({ 0: ['As', { promotionCandidates: { web: nodes } }] }) as const;

    const { history } = simulatePeriods(
      [{ story: scoredOn('a', 'b') }, { after: 'fault', story: scoredOn('a') }, { after: 'end', story: scoredOn('a') }],
      { expectations: [{ ...promotableWeb, needsSuccessor: true }], rule: crash },
    );

    expect(judgeHistory(history).exitCode).toBe(1);
  });

  test('a clone must regain its instances after the fault is cleared', () => {
    const { history } = simulatePeriods(
      [{ story: { 0: 'AA' } }, { after: 'fault', story: { 0: 'OA' } }, { after: 'end', story: { 0: 'rA' } }],
      { expectations: [webClone] },
    );

    expect(judgeHistory(history).exitCode).toBe(1);
  });

  test('a fault scenario whose recording ends before the fault does not pass', () => {
    expect(judgeHistory(simulatePeriods([{ story: { 0: 'A-' } }]).history).exitCode).toBe(1);
  });
});

describe('false alarms', () => {
  test('without Pacemaker, cluster.accept.killed exempts split-brain', () => {
    const lab = parseServiceLab('stack: none, health: health.sh, units: [ucarp], accept: { killed: by design }');

    expect(parseAcceptedRisks(lab)).toContainEqual(
      expect.objectContaining({ type: 'split-brain', scenario: 'killed' }),
    );
  });

  test('cluster.accept.agents covers the agent scenarios', () => {
    const exemptions = parseAcceptedRisks(parseLab('guests: 2\ncluster: { accept: { agents: known } }', 'lab.yaml'));

    expect(judgeRecord(buildRecord('stop-twice', [buildViolation('agent-bug')]), { exemptions }).exitCode).toBe(0);
  });

  test('an in-kernel server need not share a node with a client that starts after it', () => {
    const resources = parseCibResources(
      groupXml('san', primitiveXml('target', 'iSCSITarget') + virtualIpXml()) + unitXml('web'),
      orderXml('san', 'web'),
    );
    const facts = buildGuestFacts(
      { active: ['san'], addresses: ['10.0.0.9'] },
      { active: ['web'], sockets: [buildSocket()] },
    );

    expect(deriveServiceEndpoints(resources, facts).expectations[0]?.with).toBeUndefined();
  });
});

describe('misleading reports', () => {
  test('a failed start on the rejoined victim is attributed to that node', () => {
    const { history } = simulateFault(
      { story: { 0: 'OA' } },
      {},
      { after: 'end', story: { 0: ['rA', { out: { a: 'Pacemaker is not running on a' } }] } },
      { after: 'start', story: { 0: 'rA' }, failures: [buildFailedAction('a', 'start error')] },
    );

    expect(listResults([buildRecord('power', [], { histories: [history] })])).toMatchObject([
      { verdict: 'failed', node: 'a' },
    ]);
  });

  test('unexplained data loss is reported once per service', () => {
    const results = listResults(['standby', 'crash'].map((name) => buildRecord(name, [buildViolation('lost-writes')])));

    expect(results.map(({ verdict }) => verdict)).toEqual(['failed', 'skipped']);
  });

  test('a split-brain within the grace period explains lost writes', () => {
    const clients = { operations: [writeOperation(1, 0, 1), readOperation(5)], began: 0, maxDowntimeMs: 60_000 };
    const stepDown = { after: 'end', story: { 0: 'AA', 5: '-A' }, limits: { stepDownMs: 10_000 } } as const;
    const { history } = simulateFault({ story: { 0: '-A' } }, { fences: false, clients }, stepDown);

    expect(listResults([buildRecord('stop-cluster', [], { histories: [history] })])).toMatchObject([
      { violations: [{ type: 'lost-writes' }, { type: 'split-brain' }] },
    ]);
  });

  test('a scenario that a known warning cuts short still appears in the results', () => {
    const violations = [buildViolation('former-primary')];

    const results = listResults([
      buildRecord('crash', violations),
      buildRecord('failback', violations, { isCutShort: true }),
    ]);

    expect(results.map(({ scenario }) => scenario)).toContain('failback');
  });

  test('a failure is not explained by the evidence for an exempt violation', () => {
    const evidence = { availability: [{ type: 'cluster', detail: 'no ping resource' }] } as const;
    const { history } = simulateFault({ story: { 0: 'A-' }, evidence }, {}, { after: 'end', story: { 0: '--' } });

    const [failure] = listResults([buildRecord('unplug', [], { histories: [history] })], {
      exemptions: [exempt('not-moved')],
    });

    expect(failure?.evidence).toEqual([]);
  });
});

import { describe, expect, test } from 'vitest';
import type { FailoverRule } from '../../../src/experiment/history/fault-history.ts';
import { findScenarioFindings } from '../../../src/experiment/verdict/findings.ts';
import { findFailedFormerPrimaries } from '../../../src/experiment/verdict/former-primary.ts';
import type { Violation } from '../../../src/experiment/history/violation.ts';
import { buildFailedAction, promotableWeb, simulateFault, web } from './scripted-history.ts';
import { buildRecord, buildViolation, judgeHistory, violationTypes } from './records.ts';

const failedStart = buildFailedAction('a', 'start error');
const defaults = {
  rule: {} as Partial<FailoverRule>,
  expectation: promotableWeb,
  failures: [failedStart],
  packaged: ['other', 'server'],
};

/** The primary on a crashes, b takes over, and by default the packaged agent then fails to start on a. */
function findAfterCrash(violation: Violation, overrides: Partial<typeof defaults> = {}) {
  const { rule, expectation, failures, packaged } = { ...defaults, ...overrides };
  const { history } = simulateFault(
    { story: { 0: 'OA' } },
    { rule, expectations: [expectation] },
    { after: 'end', story: { 0: 'rA' }, failures },
  );
  return findFailedFormerPrimaries(history, [violation], packaged);
}

describe('a crashed primary that does not rejoin', () => {
  const symptomTypes = [
    'replica-disconnected',
    'unexpected-fencing',
    'action-failed',
    'unhealthy',
    'no-promotable-replica',
    'inconclusive',
  ];

  test('accounts only for the symptoms of a failed instance', () => {
    const excused = violationTypes.filter(
      (type) => findAfterCrash(buildViolation(type, { node: 'a', resource: 'web' })).length > 0,
    );

    expect(excused).toEqual(symptomTypes);
  });

  test.for<[string, Violation, Partial<typeof defaults>]>([
    ['its fencing', buildViolation('unexpected-fencing'), {}],
    ['the lack of a successor', buildViolation('no-promotable-replica'), {}],
    ['its lost connection, whatever the agent', buildViolation('replica-disconnected'), { packaged: [] }],
    [
      'a failed action after a process crash',
      buildViolation('action-failed'),
      { rule: { recoversWithoutFencing: true, breaksResource: true } },
    ],
  ])('accounts for %s', ([, violation, overrides]) => {
    expect(findAfterCrash(violation, overrides)).toEqual([
      { violation: buildViolation('former-primary'), symptoms: [violation] },
    ]);
  });

  test.for<[string, Violation]>([
    ['another disconnected replica', buildViolation('replica-disconnected', { node: 'c' })],
    ['another resource’s failure', buildViolation('action-failed', { resource: 'ip' })],
    ['an unresponsive guest', buildViolation('inconclusive', { node: 'a' })],
    ['an unconfirmed primary', buildViolation('inconclusive', { resource: 'web' })],
  ])('does not account for %s', ([, violation]) => {
    expect(findAfterCrash(violation)).toEqual([]);
  });

  test.for<[string, Partial<typeof defaults>]>([
    ['the agent is user-supplied', { packaged: ['other'] }],
    ['the agent fails on another node', { failures: [{ ...failedStart, guest: 'b' }] }],
    ['another resource fails', { failures: [{ ...failedStart, resource: 'ip' }] }],
    ['only the monitor fails', { failures: [buildFailedAction('a', 'monitor not running')] }],
    ['the fault was graceful', { rule: { recoversWithoutFencing: true } }],
    ['the fault did not affect it', { rule: { affectedResources: [] } }],
    ['the resource is not promotable', { expectation: web }],
  ])('is not assumed if %s', ([, overrides]) => {
    expect(findAfterCrash(buildViolation('unhealthy'), overrides)).toEqual([]);
    expect(findAfterCrash(buildViolation('inconclusive', { node: 'a', resource: 'web' }), overrides)).toEqual([]);
  });
});

describe('if the demote of a crashed primary fails', () => {
  const settings = { exemptions: [], packagedAgentIds: ['server'] };
  const simulateCrash = (during: string, after: string) =>
    simulateFault(
      { story: { 0: during }, failures: [buildFailedAction('a', 'demote error')] },
      { expectations: [promotableWeb], rule: { recoversWithoutFencing: true, breaksResource: true } },
      { after: 'end', story: { 0: after } },
    ).history;

  test.for<[string, string, string, string[], number]>([
    ['a successful failover has only a warning', 'rA', 'rA', [], 0],
    ['the failover must still succeed', 'r-', 'rA', ['failed not-running'], 1],
    ['it must not be promoted as well', 'rA', 'RA', ['failed split-brain'], 1],
  ])('%s', ([, during, after, failures, exitCode]) => {
    expect(judgeHistory(simulateCrash(during, after), settings)).toEqual({
      findings: [...failures, 'warning former-primary'],
      exitCode,
    });
  });

  test('the warning quotes the failed action rather than the fencing that follows it', () => {
    const record = buildRecord('crash', [], { histories: [simulateCrash('rA', 'rA')] });

    expect(findScenarioFindings(record, settings)).toMatchObject([{ related: [{ type: 'action-failed' }] }]);
  });
});

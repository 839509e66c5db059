import { describe, expect, test } from 'vitest';
import { findKnownFailure, judgeScenario } from '../../../src/experiment/verdict/policy.ts';
import type { CheckRecording, ScenarioRecord } from '../../../src/experiment/history/record.ts';
import type { Violation, ViolationType } from '../../../src/experiment/history/violation.ts';
import {
  advisoryTypes,
  buildRecord,
  buildViolation,
  exempt,
  failingTypes,
  judgeRecord,
  judgeRecords,
} from './records.ts';

const notRunning = buildViolation('not-running');
const withCause = (detail: string) => ({ evidence: [{ type: 'cluster', detail }] }) as const;

describe('the exit code', () => {
  test.for(failingTypes)('is 1 after %s, unless that is exempt', (type) => {
    const record = buildRecord('power', [buildViolation(type)]);

    expect(judgeRecord(record)).toEqual({ findings: [`failed ${type}`], exitCode: 1 });
    expect(judgeRecords([record], { exemptions: [exempt(type)] })).toMatchObject({
      outcomes: [{ verdict: 'warning', repeats: undefined }],
      exitCode: 0,
    });
  });

  test.for(advisoryTypes)('is 0 after %s, and the scenario passes with a warning', (type) => {
    expect(judgeRecords([buildRecord('power', [buildViolation(type)])])).toMatchObject({
      outcomes: [{ verdict: 'passed', findings: [{ severity: 'warning' }] }],
      exitCode: 0,
    });
  });

  test.for<[number, string, Partial<ScenarioRecord>]>([
    [0, 'passed', {}],
    [0, 'warning', { isCutShort: true }],
    [1, 'failed', { isCutShort: true, violations: [notRunning] }],
    [1, 'unknown', { violations: [buildViolation('inconclusive')] }],
    [1, 'skipped', { skippedAfter: 'crash' }],
  ])('is %i if one scenario passes and another has the verdict "%s"', ([exitCode, verdict, observed]) => {
    expect(judgeRecords([buildRecord('standby'), buildRecord('power', [], observed)])).toMatchObject({
      outcomes: [{ verdict: 'passed' }, { verdict }],
      exitCode,
    });
  });

  test.for<[number, string, ScenarioRecord[], Partial<CheckRecording>]>([
    [1, 'nothing was tested', [], {}],
    [1, 'only the configuration was read', [buildRecord('risks', [], { subject: undefined })], {}],
    [1, 'every scenario was cut short', [buildRecord('crash', [], { isCutShort: true })], {}],
    [1, 'the run was aborted', [buildRecord('power')], { error: 'no space' }],
    [0, 'there are only predictions', [], { hasPredicted: true }],
  ])('is %i if %s', ([exitCode, , records, recording]) => {
    expect(judgeRecords(records, recording).exitCode).toBe(exitCode);
  });
});

describe('each cause is reported once', () => {
  type Row = [name: string, first: Partial<ScenarioRecord>, second: Partial<ScenarioRecord>];
  const having = (...violations: readonly Violation[]) => ({ violations });
  const dependent = { buildsOn: ['standby'] };

  /** Judges power after standby. By default, web is not running in either. Downtime is exempt. */
  const judgeSecond = (first: Partial<ScenarioRecord>, second: Partial<ScenarioRecord>) =>
    judgeRecords(
      [buildRecord('crash'), buildRecord('standby', [notRunning], first), buildRecord('power', [notRunning], second)],
      { exemptions: [exempt('downtime')] },
    ).outcomes[2];

  test.for<Row>([
    ['the same evidence', withCause('ban'), withCause('ban')],
    [
      'the same description, in another service',
      having(buildViolation('unhealthy')),
      { ...having(buildViolation('unhealthy')), resource: 'db' },
    ],
    [
      'a node that is known to be unfenceable',
      having(buildViolation('fencing')),
      having(notRunning, buildViolation('fencing', { detail: 'timeout' })),
    ],
    ['its prerequisite’s symptom', having(notRunning, buildViolation('risk')), dependent],
  ])('a failure with %s counts as skipped', ([, first, second]) => {
    expect(judgeSecond(first, second)).toMatchObject({ verdict: 'skipped', findings: [], repeats: 'standby' });
  });

  test.for<Row>([
    ['other evidence', withCause('ban'), withCause('quorum')],
    ['no evidence', {}, {}],
    ['the same evidence in another service', withCause('ban'), { ...withCause('ban'), ...dependent, resource: 'db' }],
    ['another description', having(buildViolation('unhealthy')), having(buildViolation('unhealthy', { detail: 'x' }))],
    ['another unfenceable node', having(buildViolation('fencing')), having(buildViolation('fencing', { node: 'b' }))],
    ['another symptom than its prerequisite', having(buildViolation('not-moved')), dependent],
    [
      'a symptom that was exempt in its prerequisite',
      having(buildViolation('downtime')),
      { ...having(buildViolation('downtime', { persists: true })), ...dependent },
    ],
    ['an agent bug in another scenario', having(buildViolation('agent-bug')), having(buildViolation('agent-bug'))],
  ])('a failure with %s is new', ([, first, second]) => {
    expect(judgeSecond(first, second)).toMatchObject({ verdict: 'failed', findings: [{ severity: 'failed' }] });
  });

  test('a known failure does not hide a new one', () => {
    expect(judgeSecond({}, { ...having(notRunning, buildViolation('lost-writes')), ...dependent })).toMatchObject({
      verdict: 'failed',
      findings: [{ violation: { type: 'lost-writes' } }],
    });
  });

  test.for(failingTypes)('%s that is accepted in one scenario still fails another', (type) => {
    const records = [buildRecord('power', [buildViolation(type)]), buildRecord('partition', [buildViolation(type)])];

    const { outcomes } = judgeRecords(records, { exemptions: [exempt(type, { scenario: 'power' })] });

    expect(outcomes.map(({ verdict }) => verdict)).toEqual(['warning', 'failed']);
  });

  test.for(['risk', 'blind-spot'] as const)('a %s does not hide a failure with the same description', (type) => {
    const detail = 'a is offline';

    const second = judgeSecond(
      having(buildViolation(type, { detail })),
      having(buildViolation('unhealthy', { detail })),
    );

    expect(second?.verdict).toBe('failed');
  });

  test('missing data is reported for every scenario', () => {
    const observed = having(buildViolation('inconclusive'));

    expect(judgeSecond(observed, observed)?.verdict).toBe('unknown');
  });

  test('a repeated exempt violation refers to the first, and does not count as passed', () => {
    expect(
      judgeSecond(having(buildViolation('downtime')), having(buildViolation('downtime', { ms: 50_000 }))),
    ).toMatchObject({ verdict: 'warning', findings: [], repeats: 'standby' });
  });

  test.for<[string, number, Violation, Violation]>([
    ['equal blind spots', 1, buildViolation('blind-spot'), buildViolation('blind-spot')],
    ['different blind spots', 2, buildViolation('blind-spot'), buildViolation('blind-spot', { detail: 'x' })],
    [
      'risks on one topic',
      1,
      buildViolation('risk', { topic: 't' }),
      buildViolation('risk', { topic: 't', detail: 'x' }),
    ],
    ['different risks', 2, buildViolation('risk'), buildViolation('risk', { detail: 'x' })],
    ['failbacks', 1, buildViolation('failback'), buildViolation('failback', { node: 'c' })],
    ['different advisories', 2, buildViolation('failback'), buildViolation('former-primary')],
  ])('two %s count as %i, within a scenario and across scenarios', ([, count, first, second]) => {
    expect(judgeRecord(buildRecord('power', [first, second])).findings).toHaveLength(count);
    expect(judgeSecond(having(first), having(second))?.findings).toHaveLength(count - 1);
  });

  test('a skipped scenario refers to the scenario that reported the cause', () => {
    const { outcomes } = judgeRecords([
      buildRecord('standby', [notRunning]),
      buildRecord('move', [], { skippedAfter: 'standby' }),
      buildRecord('power', [notRunning], dependent),
      buildRecord('pause', [], { skippedAfter: 'power' }),
    ]);

    expect(outcomes.slice(1)).toMatchObject(Array(3).fill({ verdict: 'skipped', findings: [], repeats: 'standby' }));
  });
});

test.for<[string, ViolationType, string, string[] | undefined, string | undefined]>([
  ['is skipped if its prerequisite failed', 'not-running', 'web', ['crash', 'standby'], 'standby'],
  ['runs if its prerequisite was inconclusive', 'inconclusive', 'web', ['standby'], undefined],
  ['runs if its prerequisite’s violation was exempt', 'downtime', 'web', ['standby'], undefined],
  ['runs if another service failed', 'not-running', 'db', ['standby'], undefined],
  ['runs if an unrelated scenario failed', 'not-running', 'web', ['crash'], undefined],
  ['runs if it has no prerequisite', 'not-running', 'web', undefined, undefined],
])('a planned scenario %s', ([, type, resource, buildsOn, expected]) => {
  const standby = judgeScenario(buildRecord('standby', [buildViolation(type)]), {
    exemptions: [exempt('downtime')],
    packagedAgentIds: [],
  });

  expect(findKnownFailure([standby], { resource, buildsOn })).toBe(expected);
});

import { describe, expect, test } from 'vitest';
import { findScenarioFindings } from '../../../src/experiment/verdict/findings.ts';
import type { Exemption, ScenarioRecord } from '../../../src/experiment/history/record.ts';
import {
  sortViolations,
  isPlacementViolation,
  type Violation,
  type ViolationType,
} from '../../../src/experiment/history/violation.ts';
import { readOperation, writeOperation } from '../client-operations.ts';
import { simulateFault, simulatePeriods } from './scripted-history.ts';
import { buildRecord, buildViolation, exempt, judgeHistory, judgeRecord, violationTypes } from './records.ts';

const listFindings = (record: ScenarioRecord, ...exemptions: readonly Exemption[]) =>
  findScenarioFindings(record, { exemptions, packagedAgentIds: [] });
const recordTypes = (...types: readonly ViolationType[]) =>
  buildRecord(
    'power',
    types.map((type) => buildViolation(type)),
  );
const toEvidence = (detail: string) => ({ type: 'cluster', detail }) as const;

test('violations are sorted by phase, and then the symptom comes before its causes', () => {
  const sorted = [
    buildViolation('unhealthy', { phase: 'setup' }),
    buildViolation('not-running', { phase: 'fault' }),
    buildViolation('action-failed', { phase: 'fault' }),
    buildViolation('split-brain', { phase: 'recovery' }),
    buildViolation('lost-writes'),
  ];

  expect(sortViolations(sorted.toReversed())).toEqual(sorted);
  expect(sortViolations(sorted)).toEqual(sorted);
});

test('the scheduler can explain only placement violations', () => {
  expect(violationTypes.filter((type) => isPlacementViolation(buildViolation(type)))).toEqual([
    'not-running',
    'not-moved',
    'not-colocated',
    'state-mismatch',
  ]);
});

describe('a scenario', () => {
  test('has one failure per category, and split-brain explains lost data', () => {
    const record = recordTypes(
      'action-failed',
      'not-running',
      'split-brain',
      'concurrent-writers',
      'duplicate-writes',
      'lost-writes',
    );

    const groups = listFindings(record).map(({ violation, related }) =>
      [violation, ...related].map(({ type }) => type),
    );

    expect(groups).toEqual([
      ['lost-writes', 'split-brain', 'duplicate-writes'],
      ['split-brain', 'concurrent-writers'],
      ['not-running', 'action-failed'],
    ]);
  });

  test('reports missing data only if nothing definitely failed', () => {
    expect(judgeRecord(recordTypes('inconclusive', 'risk')).findings).toEqual(['unknown inconclusive', 'warning risk']);
    expect(judgeRecord(recordTypes('inconclusive', 'unhealthy')).findings).toEqual(['failed unhealthy']);
  });

  test('gives each failure the record’s evidence, then the first that was collected for its category', () => {
    const { history } = simulateFault(
      { story: { 0: 'O-' }, evidence: { availability: [toEvidence('ban')], exclusivity: [] } },
      {},
      {
        after: 'end',
        story: { 0: 'RA' },
        evidence: { availability: [toEvidence('later')], exclusivity: [toEvidence('unit')] },
      },
    );
    const record = buildRecord('power', [buildViolation('lost-writes')], {
      histories: [history],
      evidence: [toEvidence('own')],
    });

    expect(listFindings(record).map(({ evidence }) => evidence)).toEqual(
      [['own'], ['own', 'unit'], ['own', 'ban']].map((details) => details.map(toEvidence)),
    );
  });

  test('may keep a fault active between histories, but must end with a recovery', () => {
    const kept = simulateFault({ story: { 0: '-A' } }).history;
    const cleared = simulateFault({ story: { 0: '-A' } }, {}, { after: 'end', story: { 0: '-A' } }).history;

    expect(listFindings(buildRecord('crash', [], { histories: [kept, kept, cleared] }))).toEqual([]);
    expect(judgeHistory(kept)).toEqual({ findings: ['unknown inconclusive'], exitCode: 1 });
  });

  test('with an empty history is inconclusive', () => {
    expect(judgeHistory(simulatePeriods([]).history)).toEqual({ findings: ['unknown inconclusive'], exitCode: 1 });
  });
});

describe('an exemption', () => {
  test('turns a violation into a warning with its reason', () => {
    expect(listFindings(recordTypes('downtime'), exempt('downtime'))).toEqual([
      { severity: 'warning', violation: buildViolation('downtime'), related: [], evidence: [], exemption: 'accepted' },
    ]);
  });

  test.for<[string, Partial<Exemption>, Partial<Violation<'split-brain'>>, string]>([
    ['covers its scenario', { scenario: 'power' }, { phase: 'fault' }, 'warning'],
    ['covers its resource', { resource: 'web' }, { phase: 'recovery' }, 'warning'],
    ['does not cover another scenario', { scenario: 'pause' }, {}, 'failed'],
    ['does not cover another resource', { resource: 'ip' }, {}, 'failed'],
    ['does not cover the initial state', {}, { phase: 'setup' }, 'failed'],
    ['does not cover the final state', {}, { persists: true }, 'failed'],
  ])('%s', ([, scope, context, severity]) => {
    const record = buildRecord('power', [buildViolation('split-brain', context)]);

    expect(listFindings(record, exempt('split-brain', scope))).toMatchObject([{ severity }]);
  });

  test.for<[string, string, number[], string[], number]>([
    ['covers one that heals', '-A', [1], ['warning split-brain'], 0],
    ['does not cover one that outlasts the partition', 'AA', [1], ['failed split-brain'], 1],
    ['does not cover lost writes', '-A', [], ['failed lost-writes', 'warning split-brain'], 1],
    ['does not cover a failed recovery', '--', [1], ['failed not-running', 'warning split-brain'], 1],
  ])('for split-brain %s', ([, healed, surviving, findings, exitCode]) => {
    const clients = {
      operations: [writeOperation(1, 0, 1), readOperation(2, ...surviving)],
      began: 0,
      maxDowntimeMs: 100,
    };
    const { history } = simulateFault(
      { story: { 0: 'AA' } },
      { fences: false, clients },
      { after: 'end', story: { 0: healed } },
    );

    expect(judgeHistory(history, { exemptions: [exempt('split-brain')] })).toEqual({ findings, exitCode });
  });

  test('does not stop split-brain from explaining lost writes', () => {
    const [failure] = listFindings(recordTypes('split-brain', 'lost-writes'), exempt('split-brain'));

    expect(failure?.related).toEqual([buildViolation('split-brain')]);
  });
});

import { describe, expect, test } from 'vitest';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { hasSurvivedFenceRace } from '../../../src/experiment/history/samples.ts';
import { summarizeHistory } from '../../../src/experiment/report/wording/findings.ts';
import { formatScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import { readOperation } from '../client-operations.ts';
import { buildClientRun, buildPowerLoss, buildWrites, faultAt } from './measured-record.ts';
import { buildRecord, exempt, judgeHistory, judgeRecord, listResults } from './records.ts';
import { type HistoryOverrides, promotableWeb, simulateFault, webClone } from './scripted-history.ts';
import { measureScenario } from '../../../src/experiment/verdict/measure.ts';

describe('clients that are answered throughout a power loss', () => {
  const began = faultAt - 1000;
  const writes = buildClientRun(buildWrites('.'.repeat(100)), began);
  const reads = { ...writes, operations: Array.from({ length: 100 }, (_, n) => readOperation(100 * n)) };

  /** @param during - the guests' states until b takes over */
  function judge(during: string, overrides: HistoryOverrides) {
    const story = { 0: during, 4: ['OA', { lost: ['a'] }] } as const;
    const cluster = { serverIds: ['web'], ...overrides };
    const { history } = simulateFault({ story }, cluster, { after: 'end', story: { 0: 'rA' } });
    return judgeHistory(history).findings;
  }

  test.for<[string, string, HistoryOverrides]>([
    ['no node runs the service', 'O-', { clients: reads }],
    ['only a frozen node does', 'Z-', { clients: reads }],
    ['there is only a replica to write to', 'Os', { clients: writes, expectations: [promotableWeb] }],
    [
      'they also lose every write',
      'O-',
      { clients: { ...writes, operations: [...writes.operations, readOperation(11e3)] } },
    ],
  ])('are not believed if %s', ([, during, overrides]) => {
    expect(judge(during, overrides)).toEqual(['unknown inconclusive']);
  });

  test.for<[string, string, HistoryOverrides]>([
    ['a replica can serve their reads', 'Os', { clients: reads, expectations: [promotableWeb] }],
    ['another instance of a clone is running', 'OA', { clients: reads, expectations: [webClone] }],
    ['a part of the service is running', 'Op', { clients: reads }],
    ['a node could not be read', 'O?', { clients: reads }],
    ['the service runs without Pacemaker', 'O-', { clients: reads, fences: false }],
  ])('are believed if %s', ([, during, overrides]) => {
    expect(judge(during, overrides)).toEqual([]);
  });

  test('yield no figures', () => {
    const history = buildPowerLoss({ serverIds: ['web'], clients: reads });

    expect(measureScenario({ histories: [history] })).toEqual({});
  });

  test('are believed if they waited for the failover', () => {
    const waiting = [0, 1, 2].map((n) => ({ ...readOperation(1100 + n), to: 5100 + n }));
    const operations = [...waiting, ...reads.operations.slice(52)];

    expect(judge('O-', { clients: { ...reads, operations } })).toEqual([]);
  });
});

describe('a move that prepares a scenario', () => {
  const toRecord = (history: FaultHistory) =>
    buildRecord('partition', [], { histories: [{ ...history, isPreparation: true }], isCutShort: true });

  test('makes the scenario unknown if it fails, and does not mention the fault', () => {
    const record = toRecord(simulateFault({ story: { 0: '--' } }, {}, { after: 'end', story: { 0: '--' } }).history);

    expect(listResults([record])).toMatchObject([
      { verdict: 'unknown', message: 'could not prepare the scenario: web is not running on any node' },
    ]);
    expect(judgeRecord(record).exitCode).toBe(1);
  });

  test('is a failure of its own if the scenario could run all the same', () => {
    const slow = buildClientRun(buildWrites(`.${'X'.repeat(20)}${'.'.repeat(30)}`), faultAt);
    const move = buildPowerLoss({ clients: { ...slow, maxDowntimeMs: 1000 }, isPreparation: true });

    expect(listResults([buildRecord('power', [], { histories: [move, buildPowerLoss()] })])).toMatchObject([
      { verdict: 'failed', message: expect.stringMatching(/^while lab moved the service into place/) as string },
    ]);
  });

  test('is still a failure if it loses writes', () => {
    const clients = buildClientRun(buildWrites('..'), faultAt);
    const operations = [...clients.operations, readOperation(500)];

    expect(listResults([toRecord(buildPowerLoss({ clients: { ...clients, operations } }))])).toMatchObject([
      { verdict: 'failed', message: expect.stringMatching(/^while lab moved the service into place, 2 ack/) as string },
    ]);
  });
});

test.for([
  ['its peer was fenced', 'Ar', true],
  ['it was fenced', 'rA', false],
  ['both were fenced', 'rr', false],
  ['no node was fenced', 'A-', false],
] as const)('whether a node has won a fence race if %s: %s, %s', ([, state, expected]) => {
  expect(hasSurvivedFenceRace(simulateFault({ story: { 0: state } }).history, 'a')).toBe(expected);
});

describe('on a starved machine', () => {
  const measure = (pattern: string, cpuPressure: number) =>
    buildPowerLoss({ cpuPressure, clients: { ...buildClientRun(buildWrites(pattern), faultAt), maxDowntimeMs: 5000 } });
  const withOutage = (tenths: number) => `..${'X'.repeat(tenths)}${'.'.repeat(40)}`;
  const toResults = (history: FaultHistory) => listResults([buildRecord('power', [], { histories: [history] })]);

  test('a figure within the limit passes, and says how it was measured', () => {
    const results = toResults(measure(withOutage(30), 0.97));

    expect(results).toMatchObject([{ verdict: 'passed', cpuPressure: 0.97, isStarved: true }]);
    expect(results.map(formatScenarioResult).join()).toContain('starved machine: tasks waited for a CPU 97 %');
  });

  test('an outage above the limit is unknown in every command, but fails on a machine that is merely busy', () => {
    const starved = measure(withOutage(80), 0.97);

    expect(judgeHistory(starved)).toEqual({ findings: ['unknown downtime'], exitCode: 1 });
    expect(summarizeHistory(starved)).toMatchObject({
      verdict: 'unknown',
      message: expect.stringContaining('starved') as string,
    });
    expect(judgeHistory(measure(withOutage(80), 0.6)).findings).toEqual(['failed downtime']);
  });

  test('an accepted outage stays accepted', () => {
    expect(judgeHistory(measure(withOutage(80), 0.97), { exemptions: [exempt('downtime')] }).exitCode).toBe(0);
  });

  test('a service that never comes back still fails', () => {
    expect(judgeHistory(measure(`..${'X'.repeat(80)}`, 0.97)).findings).toEqual(['failed downtime']);
  });
});

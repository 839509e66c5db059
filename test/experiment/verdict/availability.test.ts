import { expect, test } from 'vitest';
import type { HistoryOverrides } from './scripted-history.ts';
import { buildClientRun, buildPowerLoss, buildWrites, clearedAt, buildAttempts, faultAt } from './measured-record.ts';
import { buildRecord, judgeHistory, listResults, exempt } from './records.ts';
import { canJudgeAvailability } from '../../../src/experiment/verdict/checkers/availability.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';

const steady = '.'.repeat(12);
const alternating = (count: number) => '.X'.repeat(count);

/** Builds a history with one request per second from the fault on. `|` marks when the fault is cleared. */
function buildHistory(pattern: string, overrides: HistoryOverrides = {}): FaultHistory {
  const clients = buildClientRun(buildWrites(pattern.replace('|', ''), 1000), faultAt);
  const history = buildPowerLoss({ clients, ...overrides });
  const shift = <T extends { at: number }>(item: T) => ({
    ...item,
    at: item.at - clearedAt + faultAt + 1000 * pattern.indexOf('|') - 500,
  });
  const periods = history.periods.map((period) =>
    period.after === 'end' ? { ...shift(period), samples: period.samples.map(shift) } : period,
  );
  return { ...history, periods };
}

test.for<[string, string, string[]]>([
  ['stop before the fault is cleared', `..XXX${alternating(5)}${steady}|${steady}`, []],
  ['stop, and recur briefly on failback', `..XXX${steady}|XX${steady}`, []],
  ['happen twice just before a failback', `..XXX${steady}X.X.|XX${steady}`, []],
  ['outlast the fault', `..XXX${alternating(3)}|${alternating(3)}${steady}`, ['failed failing-requests']],
  ['outlast the downtime limit', `..XXX${alternating(32)}|${steady}`, ['failed failing-requests']],
  ['begin when the node is back', `..XXX${steady}|X${alternating(32)}`, ['failed failing-requests']],
])('failures among successful requests that %s', ([, pattern, findings]) => {
  expect(judgeHistory(buildHistory(pattern)).findings).toEqual(findings);
});

test.for<[string, HistoryOverrides, string[]]>([
  [
    'a partition without fencing',
    { fences: false, hasVirtualIp: true, rule: { reaction: 'one-side-wins' } },
    ['warning faulty-node-errors'],
  ],
  [
    'a lost network without fencing',
    { fences: false, hasVirtualIp: true, rule: { sparesCluster: true } },
    ['warning faulty-node-errors'],
  ],
  ['a partition with fencing', { rule: { reaction: 'one-side-wins' } }, ['failed failing-requests']],
  ['a power loss behind a virtual IP', { fences: false, hasVirtualIp: true }, ['failed failing-requests']],
  ['a power loss if the clients pick the node', { fences: false }, ['warning faulty-node-errors']],
  ['packet loss', { rule: { reaction: 'may-move' } }, []],
])('failures that last as long as %s', ([, overrides, findings]) => {
  const history = buildHistory(`..X${alternating(3)}|${alternating(3)}${steady}`, overrides);

  expect(judgeHistory(history).findings).toEqual(findings);
});

test('failures that continue after an isolated node is back are not excused', () => {
  const partition = { fences: false, rule: { reaction: 'one-side-wins' } } as const;

  const { findings } = judgeHistory(buildHistory(`..X${alternating(3)}|${alternating(32)}`, partition));

  expect(findings).toEqual(['failed failing-requests']);
});

test('accepted downtime does not cover a service that stays down', () => {
  const exemptions = [exempt('downtime')];
  const down = 'X'.repeat(70);

  expect(judgeHistory(buildHistory(`..${down}${steady}${steady}|${steady}`), { exemptions }).exitCode).toBe(0);
  expect(judgeHistory(buildHistory(`..${down}|${down}`), { exemptions }).exitCode).toBe(1);
});

test('a probe that stopped proves nothing', () => {
  const probe = { attempts: buildAttempts('...'), began: faultAt, maxDowntimeMs: 60_000, hasStopped: true } as const;

  expect(judgeHistory(buildPowerLoss({ probe })).findings).toEqual(['unknown inconclusive']);
});

test.for<[string, string, boolean]>([
  ['ten requests have succeeded since', `XX|${'.'.repeat(10)}`, true],
  ['the successes came before', `${steady}|${'.'.repeat(9)}`, false],
  ['the last outage is not over', `|${steady}X...`, false],
  ['requests have failed for longer than the limit since', `|${alternating(32)}`, true],
  ['most of those failures came before', `${alternating(32)}|${alternating(5)}`, false],
])('a recovered cluster can be judged if %s: %s', ([, pattern, canJudge]) => {
  const writes = buildWrites(pattern.replace('|', ''), 1000);
  const history = buildPowerLoss({ clients: { operations: writes, began: clearedAt, maxDowntimeMs: 60_000 } });

  expect(canJudgeAvailability(history, clearedAt + 1000 * pattern.indexOf('|'))).toBe(canJudge);
});

test('during the fault, an outage counts from its start', () => {
  const clients = { operations: buildWrites('X'.repeat(62), 1000), began: faultAt, maxDowntimeMs: 60_000 };
  const history = buildPowerLoss({ clients });

  expect(canJudgeAvailability({ ...history, periods: history.periods.slice(0, 2) }, faultAt + 60_000)).toBe(true);
});

test.for([
  ['down for 110 s, but for one request', `${'X'.repeat(550)}.${'X'.repeat(550)}`, 110_100],
  ['down for 55 s and up for 1 s, five times', `${'X'.repeat(550)}${'.'.repeat(10)}`.repeat(5), 279_000],
  ['refusing nine of ten connections for 280 s', '.XXXXXXXXX'.repeat(280), 279_900],
] as const)('a service that is %s exceeds a limit of 60 s', ([, pattern, downtimeMs]) => {
  const all = `${steady}${pattern}${'.'.repeat(50)}`;
  const clients = buildClientRun(buildWrites(all), faultAt);
  const probe = { attempts: buildAttempts(all), began: faultAt, maxDowntimeMs: 60_000 };

  for (const history of [buildPowerLoss({ clients }), buildPowerLoss({ probe })])
    expect(listResults([buildRecord('power', [], { histories: [history] })])).toMatchObject([
      { verdict: 'failed', downtimeMs },
    ]);
});

test('the cause is the client’s error', () => {
  const histories = [buildHistory(`..X${alternating(3)}|${alternating(3)}${steady}`)];

  expect(listResults([buildRecord('power', [], { histories })])[0]?.causes).toEqual(['client error: refused']);
});

import { expect, test } from 'vitest';
import type { HistoryOverrides } from './scripted-history.ts';
import { buildClientRun, buildPowerLoss, buildWrites, clearedAt } from './measured-record.ts';
import { buildRecord, judgeHistory, listResults } from './records.ts';

const steady = '.'.repeat(12);
const alternating = (count: number) => '.X'.repeat(count);

/** Builds a history with one request per second. `|` marks when the fault is cleared. */
function buildHistory(pattern: string, overrides: HistoryOverrides = {}) {
  const began = clearedAt - 1000 * pattern.indexOf('|') + 500;
  return buildPowerLoss({ clients: buildClientRun(buildWrites(pattern.replace('|', ''), 1000), began), ...overrides });
}

test.for<[string, string, string[]]>([
  ['stop before the fault is cleared', `..XXX${alternating(5)}${steady}|${steady}`, []],
  ['stop, and recur briefly on failback', `..XXX${steady}|XX${steady}`, []],
  ['happen once just before a failback', `..XXX${steady}X.X.|XX${steady}`, []],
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

test('the cause is the client’s error', () => {
  const histories = [buildHistory(`..X${alternating(3)}|${alternating(3)}${steady}`)];

  expect(listResults([buildRecord('power', [], { histories })])[0]?.causes).toEqual(['client error: refused']);
});

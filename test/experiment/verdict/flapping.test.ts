import { expect, test } from 'vitest';
import type { FaultHistory, PossibleFault } from '../../../src/experiment/history/fault-history.ts';
import type { ClientOperation } from '../../../src/experiment/history/requests.ts';
import { summarizeHistory } from '../../../src/experiment/report/wording/findings.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { canJudgeAvailability } from '../../../src/experiment/verdict/checkers/availability.ts';
import { buildTestHistory } from '../client-operations.ts';
import { buildClientRun, buildPowerLoss, buildWrites, faultAt } from './measured-record.ts';
import { buildClusterSample } from './scripted-history.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { exempt, judgeHistory } from './records.ts';

/* Patterns have ten requests per second, and the limit is 60 s. */

const up = (seconds: number) => '.'.repeat(10 * seconds);
const down = (seconds: number) => 'X'.repeat(10 * seconds);
const flap = (upSeconds: number, downSeconds: number, times: number) =>
  (up(upSeconds) + down(downSeconds)).repeat(times) + up(upSeconds);

const buildFault = (writes: readonly ClientOperation[]) => buildPowerLoss({ clients: buildClientRun(writes, faultAt) });
const buildTest = (pattern: string) => buildTestHistory(buildClientRun(buildWrites(pattern), 0).operations);
const listTypes = (history: FaultHistory) => checkHistory(history).map(({ type }) => type);

test.for([
  { upSeconds: 2.5, downSeconds: 9, times: 52, type: 'flapping' },
  { upSeconds: 12, downSeconds: 55, times: 8, type: 'flapping' },
  { upSeconds: 45, downSeconds: 45, times: 6, type: 'flapping' },
  { upSeconds: 15, downSeconds: 1, times: 37, type: 'flapping' },
  { upSeconds: 1.5, downSeconds: 9, times: 57, type: 'failing-requests' },
])('up for $upSeconds s and down for $downSeconds s, for ten minutes, is $type', (row) => {
  const pattern = flap(row.upSeconds, row.downSeconds, row.times);

  expect(listTypes(buildFault(buildWrites(pattern)))).toEqual([row.type]);
  expect(listTypes(buildTest(pattern))).toEqual([row.type]);
});

test.for([
  ['a failover and a failback that both use up the limit', flap(19, 60, 2)],
  ['a failover, a failback and a rejoin', flap(10, 25, 3)],
  ['ten minutes of stray errors', flap(5, 0.2, 120)],
  ['a short outage every minute', flap(60, 1, 10)],
])('one fault may cause %s', ([, pattern = '']) => {
  expect(listTypes(buildFault(buildWrites(pattern)))).toEqual([]);
});

/** Returns the time at which each of these outages begins. */
const listFaultTimes = (upSeconds: number, downSeconds: number, times: number, from = 0) =>
  Array.from({ length: times }, (_, n) => from + 1000 * (upSeconds + n * (upSeconds + downSeconds)));

test('flapping that stops fails a fault and a test, unless the test ran a command for each outage', () => {
  const pattern = flap(5, 9, 30) + up(3);
  const judgeTest = (times: number[]) =>
    listTypes({ ...buildTest(pattern), possibleFaults: [{ times, mayBePoll: true }] });
  const all = listFaultTimes(5, 9, 30);

  expect(judgeHistory(buildFault(buildWrites(pattern))).findings).toEqual(['failed flapping']);
  expect(judgeTest([])).toEqual(['flapping']);
  expect(judgeTest(all.slice(0, 1))).toEqual(['flapping']);
  expect(judgeTest(all.toSpliced(5, 15))).toEqual(['flapping']);
  expect(judgeTest(all)).toEqual([]);
});

test.for([1, 2, 5])('polling every %i s does not hide flapping, but as many `lab fault` commands explain it', (s) => {
  const times = Array.from({ length: 420 / s }, (_, n) => 1000 * s * n);
  const judgeTest = (...possibleFaults: PossibleFault[]) =>
    listTypes({ ...buildTest(flap(5, 9, 30) + up(3)), possibleFaults });
  const poll = { times, mayBePoll: true };

  expect(judgeTest({ times: [0], mayBePoll: true }, poll)).toEqual(['flapping']);
  expect(judgeTest({ times: listFaultTimes(5, 9, 30), mayBePoll: true }, poll)).toEqual([]);
  expect(judgeTest({ times, mayBePoll: false })).toEqual([]);
});

test('a service that keeps hanging flaps, but one that is always slow does not', () => {
  const sendInTurn = (getLatencyMs: (n: number) => number) => {
    let at = 0;
    return buildWrites(up(50)).map((write, n) => ({ ...write, from: at, to: (at += getLatencyMs(n)) }));
  };

  expect(listTypes(buildFault(sendInTurn((n) => (n % 25 === 24 ? 9000 : 100))))).toEqual(['flapping']);
  expect(listTypes(buildFault(sendInTurn(() => 4000)))).toEqual([]);
});

test('clients that pick a node may keep hitting a dead one, but the whole service may not flap', () => {
  const judge = (pattern: string) => listTypes({ ...buildTest(pattern), fences: false });

  expect(judge('XXXX.'.repeat(1200))).toEqual(['faulty-node-errors']);
  expect(judge(flap(2.5, 9, 52))).toEqual(['flapping']);
});

test('accepted downtime neither becomes flapping nor covers it', () => {
  const judge = (pattern: string) =>
    judgeHistory(buildFault(buildWrites(pattern)), { exemptions: [exempt('downtime')] }).findings;

  expect(judge(flap(50, 200, 2))).toEqual(['warning downtime']);
  expect(judge(flap(20, 70, 4))).toEqual(['failed flapping', 'warning downtime']);
});

test('flapping can be accepted only if it stops', () => {
  const judge = (pattern: string) =>
    judgeHistory(buildFault(buildWrites(pattern)), { exemptions: [exempt('flapping')] }).findings;

  expect(judge(flap(5, 9, 20) + up(3))).toEqual(['warning flapping']);
  expect(judge(flap(5, 9, 20))).toEqual(['failed flapping']);
});

test('the message gives the number of outages, their length and the client’s error', () => {
  expect(summarizeHistory(buildTest(flap(2.5, 9, 14))).message).toBe(
    'the service is flapping: writes had 14 outages in 2 min 39 s, 2 min 6 s in total ' +
      '(one fault may disrupt it for 2 min 20 s); client error: refused',
  );
});

/** Measures as every command does: until the requests can be judged. Returns the history, and when that was. */
function measure(pattern: string, settledSecond: number, base: FaultHistory) {
  const writes = buildWrites(pattern);
  for (let second = settledSecond; second <= pattern.length / 10; second++) {
    const operations = writes.slice(0, 10 * second);
    const clients = { operations, began: faultAt, maxDowntimeMs: 60_000 };
    if (canJudgeAvailability({ ...base, clients }, faultAt + 1000 * settledSecond))
      return { second, types: listTypes({ ...base, clients: buildClientRun(operations, faultAt) }) };
  }
  return undefined;
}

test.for([
  ['a fault', buildPowerLoss()],
  ['a test', buildTestHistory([])],
] as const)('after %s, lab keeps measuring until repeated outages stop or amount to flapping', ([, base]) => {
  expect(measure(flap(3, 9, 30), 24, base)).toEqual({ second: 168, types: ['flapping'] });
  expect(measure(flap(12, 55, 8), 134, base)?.types).toEqual(['flapping']);
  expect(measure(flap(4, 9, 2) + up(60), 26, base)).toEqual({ second: 33, types: [] });
  expect(measure(flap(30, 9, 2), 78, base)).toEqual({ second: 81, types: [] });
});

test('a second outage needs no further watching if the service moved back during it, but a third one does', () => {
  const buildRecovery = (...states: [second: number, state: string][]) => {
    const { periods, ...history } = buildPowerLoss();
    const samples = states.map(([second, state]) => buildClusterSample(state, faultAt + 1000 * second));
    const recovery = { ...assertDefined(periods.at(-1), 'a period'), at: faultAt + 15_000, samples };
    return { ...history, periods: periods.with(-1, recovery) };
  };
  // The second outage lasts from 23 s to 25 s.
  const pattern = up(1) + down(10) + up(12) + down(2);
  const getSecond = (history: FaultHistory) => measure(pattern + up(60), 26, history)?.second;

  expect(getSecond(buildRecovery([22, 'rA'], [24, 'r-'], [26, 'R-']))).toBe(28);
  expect(getSecond(buildRecovery([22, 'rA'], [26, 'rA']))).toBe(44);
  expect(getSecond(buildRecovery([16, 'rA'], [17, 'R-'], [26, 'R-']))).toBe(44);
  expect(measure(flap(12, 2, 3) + up(60), 43, buildRecovery([39, 'rA'], [43, 'R-']))?.second).toBe(61);
});

test('a test that injects thirty faults in quick succession passes', () => {
  const possibleFaults = [{ times: listFaultTimes(5, 9, 30, faultAt), mayBePoll: true }];
  const history = { ...buildTestHistory([]), possibleFaults };

  expect(measure(flap(5, 9, 30) + up(60), 421, history)).toEqual({ second: 428, types: [] });
});

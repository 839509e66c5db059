import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Health } from '../../src/drivers/clusters/cluster-driver.ts';
import { viewOfService } from '../../src/drivers/clusters/service/view.ts';
import { awaitLeader, awaitWhole, watchForRivals } from '../../src/experiment/failover/leadership.ts';

beforeEach(() => vi.useFakeTimers({ now: -300, toFake: ['Date'] }));
afterEach(() => vi.useRealTimers());

const kinds: Record<string, Health['is']> = { L: 'healthy', f: 'healthy', u: 'unhealthy', h: 'halted', '?': 'unclear' };

/** @param story from which second on the guests a, b and c are what: Leader, follower, unhealthy, halted or unclear */
const lookAt = (story: Record<number, string>) => () => {
  // Each look takes 300 ms by the clock of the test.
  vi.setSystemTime(Date.now() + 300);
  const [, letters = ''] = Object.entries(story).findLast(([second]) => 1000 * Number(second) <= Date.now()) ?? [];
  const all = ['a', 'b', 'c'].map((guest, n): Health => {
    const is = kinds[letters.charAt(n)] ?? 'silent';
    return { guest, is, leader: letters[n] === 'L' ? guest : undefined, says: `${guest} is ${is}` };
  });
  return Promise.resolve(viewOfService('db', all));
};

const afterFaultOnA = (story: Record<number, string>) =>
  awaitLeader(lookAt(story), { deposed: ['a'], at: 0, slowness: 1 });

test.each<[string, Record<number, string>, number]>([
  ['the old leader is off', { 0: 'huu', 3: 'hLf' }, 3000],
  ['the old leader steps down', { 0: 'Lff', 9: 'uff', 12: 'uLf' }, 12_000],
  ['it comes just in time', { 0: 'huu', 57: 'hLf' }, 57_000],
])('another guest takes over: %s', async (_, story, ms) => {
  expect(await afterFaultOnA(story)).toEqual({ guest: 'b', ms });
});

test.each<[Record<number, string>, string]>([
  [{ 0: 'huu' }, 'no guest leads db; a is halted; b is unhealthy'],
  [{ 0: 'Lff' }, 'a still leads, and no other guest does'],
  [{ 0: 'Lff', 3: 'LLf', 5: 'fLf' }, 'a and b lead db at the same time'],
  [{ 0: 'hLf', 3: 'hLL' }, 'b and c lead db at the same time'],
  [{ 0: 'hLf', 3: 'huu' }, 'no guest leads db'],
  [{ 0: '?Lf' }, 'lab cannot tell whether only b leads: a is unclear'],
  [{ 0: '-Lf' }, 'lab cannot tell whether only b leads: a is silent'],
])('%j is no failover', async (story, wrong) => {
  expect((await afterFaultOnA(story)).wrong).toContain(wrong);
});

test('two leaders fail also during a fault to which the service need not react', async () => {
  expect(await watchForRivals(lookAt({ 0: 'Lff', 5: 'uuu', 8: 'fLf' }), 15_000)).toBeUndefined();
  expect(await watchForRivals(lookAt({ 0: 'Lff', 20: 'LLf' }), 15_000)).toBe('a and b lead db at the same time');
});

test.each<[Record<number, string>, unknown]>([
  [{ 0: 'LLf', 3: 'uLf', 40: 'fLf' }, undefined],
  [{ 0: 'LLf', 40: 'fLf' }, expect.stringContaining('a and b lead db at the same time')],
  [{ 0: 'uLf' }, 'after 3 min 0 s, a is unhealthy'],
])('after a fault, the old leader must step down soon, and come back: %j', async (story, wrong) => {
  expect(await awaitWhole(lookAt(story), 1)).toEqual(wrong);
});

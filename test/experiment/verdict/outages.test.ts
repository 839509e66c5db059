import { expect, test } from 'vitest';
import { listOutages } from '../../../src/experiment/verdict/outages.ts';
import { buildWrites } from './measured-record.ts';
import type { TimedRequest } from '../../../src/experiment/history/requests.ts';
import { getDurationMs } from '../../../src/util/time-span.ts';

type Request = readonly [from: number, to: number, result: '.' | 'X'];

const toStream = (requests: readonly TimedRequest[]) => ({ name: 'writes', requests, maxDowntimeMs: 60_000 });

test.for<[string, Request[], [number, number][]]>([
  [
    'is not the pause between two requests',
    [
      [0, 10, '.'],
      [5000, 5010, '.'],
    ],
    [],
  ],
  [
    'runs from the first failed request to the next response',
    [
      [0, 10, '.'],
      [500, 510, 'X'],
      [900, 910, '.'],
    ],
    [[500, 910]],
  ],
  [
    'includes a request that hung and then succeeded',
    [
      [0, 10, '.'],
      [500, 4000, '.'],
    ],
    [[500, 4000]],
  ],
  [
    'is not a slow response from a slow service',
    [
      [0, 100, '.'],
      [200, 300, '.'],
      [500, 1400, '.'],
    ],
    [],
  ],
  [
    'is not a read that always takes seconds, until it takes far longer',
    [
      [0, 1800, '.'],
      [2000, 4500, '.'],
      [5000, 12_000, '.'],
    ],
    [[5000, 12_000]],
  ],
  [
    'is a slow response from a fast service',
    [
      [0, 10, '.'],
      [200, 210, '.'],
      [500, 900, '.'],
    ],
    [[500, 900]],
  ],
  [
    'starts with a request that times out after the recovery',
    [
      [0, 10, '.'],
      [3000, 3010, '.'],
      [100, 3100, 'X'],
      [3200, 3210, '.'],
    ],
    [[100, 3010]],
  ],
  [
    'does not start before the last response',
    [
      [400, 500, '.'],
      [450, 3000, '.'],
    ],
    [[500, 3000]],
  ],
  [
    'is not the time in which a request from an earlier outage is still hanging',
    [
      [200, 210, '.'],
      [1300, 1310, '.'],
      [2400, 2410, '.'],
      [100, 3000, 'X'],
    ],
    [[100, 210]],
  ],
  [
    'is not kept going by slow responses',
    [
      [-200, -100, '.'],
      [0, 1500, '.'],
      [1500, 3000, '.'],
    ],
    [
      [0, 1500],
      [1500, 3000],
    ],
  ],
  [
    'includes the slow responses between its failures',
    [
      [0, 10, 'X'],
      [20, 30, '.'],
      [40, 1500, '.'],
      [1600, 1610, 'X'],
      [1700, 1710, '.'],
    ],
    [[0, 1710]],
  ],
  [
    'lasts to the end if the service never recovers',
    [
      [0, 10, '.'],
      [100, 110, 'X'],
      [700, 710, 'X'],
    ],
    [[100, 710]],
  ],
  ['needs requests', [], []],
])('an outage %s', ([, requests, expected]) => {
  const outages = listOutages(toStream(requests.map(([from, to, result]) => ({ from, to, answered: result === '.' }))));

  expect(outages.map(({ from, to }) => [from, to])).toEqual(expected);
});

const successes = (count: number) => '.'.repeat(count);

test.for<[string, string, number, number[]]>([
  ['one success does not end it', 'XXX.XXX.', 100, [700]],
  ['ten successes in two seconds end it', `X${successes(20)}X.`, 100, [100, 100]],
  ['many successes in less time do not', `X${successes(19)}X.`, 100, [2100]],
  ['ten slow requests end it', `X${successes(10)}X.`, 1000, [1000, 1000]],
  ['nine do not', `X${successes(9)}X.`, 1000, [11_000]],
  ['a long one ends after a fifth of its length', `${'X'.repeat(200)}${successes(40)}X.`, 100, [20_000, 100]],
  ['a long one does not end sooner', `${'X'.repeat(200)}${successes(39)}X.`, 100, [24_000]],
])('an outage lasts until the service is steady: %s', ([, pattern, intervalMs, lengths]) => {
  expect(listOutages(toStream(buildWrites(pattern, intervalMs))).map(getDurationMs)).toEqual(lengths);
});

test.for([
  { after: 20, isOngoing: true },
  { after: 21, isOngoing: false },
])('after $after successes, an outage is ongoing: $isOngoing', ({ after, isOngoing }) => {
  expect(listOutages(toStream(buildWrites(`X${successes(after)}`)))).toMatchObject([{ isOngoing }]);
});

test.for([
  { pattern: '.XX', neverRecovered: true },
  { pattern: '.XX.', neverRecovered: false },
  { pattern: `.X.X${successes(9)}`, neverRecovered: true },
  { pattern: `.X.X${successes(10)}`, neverRecovered: false },
])('after $pattern, the service never recovered: $neverRecovered', ({ pattern, neverRecovered }) => {
  expect(listOutages(toStream(buildWrites(pattern)))).toMatchObject([{ neverRecovered }]);
});

test('while failures are excused, any response ends an outage', () => {
  const outages = listOutages(toStream(buildWrites('X.XX.X.X.X.')), 400);

  expect(outages.map(({ from, to }) => [from, to])).toEqual([
    [0, 100],
    [200, 400],
    [500, 1000],
  ]);
});

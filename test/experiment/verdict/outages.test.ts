import { expect, test } from 'vitest';
import { listOutages } from '../../../src/experiment/verdict/outages.ts';
import { listErrorBursts } from '../../../src/experiment/verdict/checkers/error-bursts.ts';
import { buildWrites } from './measured-record.ts';

type Request = readonly [from: number, to: number, result: '.' | 'X'];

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
      [0, 2000, 'X'],
      [2000, 2010, '.'],
    ],
    [[500, 2010]],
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
  const outages = listOutages(requests.map(([from, to, result]) => ({ from, to, answered: result === '.' })));

  expect(outages.map(({ from, to }) => [from, to])).toEqual(expected);
});

const successes = (count: number) => '.'.repeat(count);

test.for<[string, string, object[]]>([
  ['there are no failures', successes(30), []],
  ['a total outage is over', `..XXXX${successes(10)}`, [{ isOngoing: false, requests: 0 }]],
  ['too few requests have succeeded since', `..XXXX${successes(9)}`, [{ isOngoing: true, requests: 0 }]],
  ['every second request fails', '..XXXX.X.X.X.', [{ isOngoing: true, failed: 3, requests: 6, from: 600, to: 1100 }]],
  ['a run of successes may be luck', `X${successes(6)}X${successes(17)}`, [{ isOngoing: true }]],
  ['that run is three times the longest', `X${successes(6)}X${successes(18)}`, [{ isOngoing: false }]],
  ['failures are far apart', `X${successes(10)}X${successes(10)}`, [{ isOngoing: false }, { isOngoing: false }]],
])('error bursts if %s', ([, pattern, expected]) => {
  expect(listErrorBursts(buildWrites(pattern))).toMatchObject(expected);
});

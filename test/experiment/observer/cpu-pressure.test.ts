import { expect, test } from 'vitest';
import { parseCpuWaitUs } from '../../../src/experiment/observer/cpu-pressure.ts';

test.for([
  [
    'some avg10=52.55 avg60=41.81 avg300=39.97 total=840305476\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=7\n',
    840_305_476,
  ],
  ['', NaN],
] as const)('parses the CPU wait time in %j', ([pressure, expected]) => {
  expect(parseCpuWaitUs(pressure)).toBe(expected);
});

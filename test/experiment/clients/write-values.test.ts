import { expect, test } from 'vitest';
import { WriteValues } from '../../../src/experiment/clients/write-values.ts';

/** Returns the values of a client run whose first read printed this. */
async function startRun(firstRead: string): Promise<WriteValues> {
  const values = new WriteValues();
  await values.parseRead(firstRead);
  return values;
}

const listRangeStarts = (count: number) => Array.from({ length: count }, (_, n) => n * 1_000_000).join('\n');

test.for<[string, string, number]>([
  ['nothing', '', 1_000_000],
  ['an earlier run', '1000000\n1000001', 2_000_000],
  ['a gap that an earlier run may have used', '3000000', 4_000_000],
  ['a counter that is about to reach the next million', '999990', 2_000_000],
  ['a 19-digit row', '1799499999123456789', 1_000_000],
  ['2^53', String(2n ** 53n), 1_000_000],
  ['2^63', String(2n ** 63n), 1_000_000],
  ['100 digits', '9'.repeat(100), 1_000_000],
  ['more digits than a double can hold', '9'.repeat(400), 1_000_000],
  ['a timestamp in milliseconds, and an earlier run', '1799499999123 1000000', 2_000_000],
  ['the largest 32-bit number', '2147483647', 1_000_000],
  ['a run in the last 32-bit range', '1000000 2146000000', 2_000_000],
  ['a number in every 32-bit range', listRangeStarts(2148), 2_148_000_000],
])('chooses the values after a first read with %s', async ([, firstRead, first]) => {
  const values = await startRun(firstRead);

  expect([values.next(), values.next()]).toEqual([first, first + 1]);
});

test('refuses to write if the read leaves no range unused', async () => {
  // A number in the upper half of a range also takes the next range.
  const values = await startRun(Array.from({ length: 500_000 }, (_, n) => n * 2_000_000 + 500_000).join(' '));

  expect(() => values.next()).toThrow('the read client prints so many other numbers that none are left to write');
});

test('a run that has used up its range continues in one that no other run has taken since', async () => {
  const values = await startRun('');
  for (let n = 0; n < 1_000_000; n++) values.next();
  await values.parseRead('2000000');

  expect(values.next()).toBe(3_000_000);
  expect(await values.parseRead('1999999 2000000 3000000')).toEqual([1_999_999, 3_000_000]);
});

test.for<[string, readonly number[]]>([
  ['1000000\n1000001\n1000001\n', [1_000_000, 1_000_001, 1_000_001]],
  ['{"numbers":[1000000,1000001],"count":2}', [1_000_000, 1_000_001]],
  ['cn=1000000,dc=shop key-1000001', [1_000_000, 1_000_001]],
  ['1000000.txt node1.1000001', [1_000_000, 1_000_001]],
  ['0001000000 1000001.00', [1_000_000, 1_000_001]],
  ['    n\n---------\n 1000000\n(1 row)', [1_000_000]],
  ['1000002 is not written yet', []],
  ['took 0.001000001 s, 1.1000001e+18 in all', []],
  ['1000000.4 1000001.00000000000000000001', []],
  [`10000010 11000001 ${2n ** 32n + 1_000_001n} ${2n ** 64n + 1_000_001n} ${'1'.repeat(93)}1000001`, []],
])('finds its own values in %j', async ([output, expected]) => {
  const values = await startRun('');
  values.next();
  values.next();

  expect(await values.parseRead(output)).toEqual(expected);
});

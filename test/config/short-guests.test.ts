import { expect, test } from 'vitest';
import { parseLab } from '../../src/labs/parse-lab.ts';

const parseGuests = (yaml: string) => parseLab(`guests: ${yaml}`, 'lab.yaml').guests;

test.each([
  ['1', '{node1: {}}'],
  ['3', '{node1: {}, node2: {}, node3: {}}'],
  ['[c, a, b]', '{c: {}, a: {}, b: {}}'],
  ['[constructor]', '{constructor: {}}'],
])('guests: %s means %s', (short, long) => {
  expect(parseGuests(short)).toEqual(parseGuests(long));
});

test('a larger count only adds guests, even from 9 to 10', () => {
  expect(parseGuests('10').slice(0, 9)).toEqual(parseGuests('9'));
});

import { expect, test } from 'vitest';
import { findInstanceId } from '../../../src/experiment/clients/instance-id.ts';
import { writeChatter } from '../client-chatter.ts';

const guests = ['molly', 'frederick', 'db_1'];

test.for([
  'molly:4711',
  'frederick:000343',
  'molly:1798850302.123456',
  'molly:2027-01-09T12:00:00+01:00',
  'molly:f81d4fae-7dec-11d0-a765-00a0c91e6bf6',
  'molly.example.org:4711',
  'db_1:4711',
  'db-1:4711',
])('%s is an instance ID', (id) => {
  for (const output of [id, `${id}\n`, `${id}\r\n`, ` ${id} \n\n`]) expect(findInstanceId(output, guests)).toBe(id);
});

test.for(Object.entries(writeChatter))('the output of %s is no ID, and hides none', ([, print]) => {
  expect(findInstanceId(print(1), guests)).toBe('');
  expect(findInstanceId(`${print(1)}molly:4711\n${print(2)}`, guests)).toBe('molly:4711');
});

test("a name that only starts like a guest's is no ID", () => {
  expect(findInstanceId('molly2:4711', guests)).toBe('');
});

test('of several IDs, the last one counts', () => {
  expect(findInstanceId('molly:4711\nfrederick:17\n', guests)).toBe('frederick:17');
});

import { expect, test } from 'vitest';
import { type FaultCommandArgs, limitToMembers } from '../../../src/experiment/run/run-fault-test.ts';

const members = ['a', 'b', 'c'];

test('a partition leaves a guest outside the cluster connected to both sides', () => {
  expect(limitToMembers(['cut', 'b'], members, [...members, 'client'])).toEqual(['cut', 'b', 'a,c']);
});

test.for<[string, FaultCommandArgs, string[]]>([
  ['every guest is a member', ['cut', 'a'], members],
  ['it names both sides', ['cut', 'a', 'client'], [...members, 'client']],
  ['it is no partition', ['power', 'a'], [...members, 'client']],
])('a fault is unchanged if %s', ([, fault, guests]) => {
  expect(limitToMembers(fault, members, guests)).toEqual(fault);
});

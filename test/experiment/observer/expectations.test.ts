import { describe, expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { TopLevelResource } from '../../../src/experiment/clusters/inspection.ts';
import { listServiceResourceIds, findUnmetExpectation } from '../../../src/experiment/history/expectation.ts';
import { assertValidExpectations, applyExpectationOverrides } from '../../../src/experiment/observer/expectations.ts';
import { hasTcpConnection } from '../../../src/experiment/observer/replicas.ts';
import type { ResourceExpectation } from '../../../src/experiment/history/cluster-state.ts';

const db: ResourceExpectation = { id: 'db', state: 'is promoted', isSingle: true, replicaPorts: [5432] };
const address: ResourceExpectation = { id: 'address', state: 'runs', isSingle: true, with: 'db' };

test.for<[string, string, object | undefined]>([
  ['b', 'b', undefined],
  ['b', 'bc', undefined],
  ['b', '', undefined],
  ['b', 'c', { type: 'not-colocated', nodes: ['b'], server: { resource: 'db', state: 'is promoted', nodes: ['c'] } }],
  ['a', 'a', { type: 'not-moved', nodes: ['a'] }],
  ['', 'b', { type: 'not-running' }],
])('after a fails, an address on "%s" and its server on "%s" violate: %j', ([addressGuests, dbGuests, violation]) => {
  const getLocations = (id: string) => Array.from(id === 'db' ? dbGuests : addressGuests);

  expect(findUnmetExpectation(address, [db, address], getLocations, ['a'])).toEqual(
    violation && { resource: 'address', state: 'runs', ...violation },
  );
});

test('a server and its addresses are one service', () => {
  const expectations = [db, address, { ...db, id: 'other' }];

  expect(expectations.map(({ id }) => listServiceResourceIds(id, expectations))).toEqual([
    ['db', 'address'],
    ['db', 'address'],
    ['other'],
  ]);
});

describe('lab.yaml overrides the expectations', () => {
  const buildLab = (expectations: string) =>
    parseLab(`guests: 2\ncluster: { expectations: ${expectations} }`, 'lab.yaml');

  test.for<[string, ResourceExpectation, Partial<ResourceExpectation>]>([
    ['{}', address, { with: 'db' }],
    ['{ address: { with: none } }', address, { with: undefined }],
    ['{ address: { with: web } }', address, { with: 'web' }],
    ['{ db: {} }', db, { replicaPorts: [5432] }],
    ['{ db: { replicas: unconnected } }', db, { replicaPorts: undefined }],
  ])('%s', ([expectations, derived, expected]) => {
    expect(applyExpectationOverrides(derived, buildLab(expectations))).toMatchObject(expected);
  });

  test.for(['{ nobody: {} }', '{ db: { with: nobody } }'])('%s is invalid input', (expectations) => {
    expect(() => assertValidExpectations(buildLab(expectations), [{ id: 'db' } as TopLevelResource])).toThrow(
      'unknown resource "nobody"',
    );
  });
});

describe('a replica', () => {
  test.for<[string, boolean]>([
    ['0 0 10.0.0.100:5432 10.0.0.2:40001', true],
    ['0 0 [::ffff:10.0.0.1]:5432 [::ffff:10.0.0.2]:40001', true],
    ['0 0 10.0.0.1:40001 10.0.0.2:5432', true],
    ['0 0 10.0.0.1:22 10.0.0.2:40001', false],
    ['0 0 10.0.0.1:5432 10.0.0.22:40001', false],
    ['', false],
  ])('whose primary has the sockets "%s" is connected: %s', ([sockets, isConnected]) => {
    expect(hasTcpConnection(sockets, ['10.0.0.2'], [5432])).toBe(isConnected);
  });
});

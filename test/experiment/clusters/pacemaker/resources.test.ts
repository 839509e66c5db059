import { expect, test } from 'vitest';
import {
  colocationXml,
  groupXml,
  orderXml,
  parseCibResources,
  primitiveXml,
  resourceSetXml,
  unitXml,
} from '../cib-fixture.ts';

const resources = unitXml('x') + unitXml('y') + groupXml('z', unitXml('member'));
const colocateSets = (sets: string) => `<rsc_colocation score="INFINITY">${sets}</rsc_colocation>`;

test.for<[string, string, string[]]>([
  ['its own colocation', colocationXml('x', 'y'), ['y']],
  ['another resource’s optional colocation', colocationXml('y', 'x', 'score="5"'), ['y']],
  ['a colocation with a group member', colocationXml('x', 'member'), ['z']],
  ['a chain', colocationXml('x', 'y') + colocationXml('y', 'z'), ['y']],
  ['an anti-colocation', colocationXml('x', 'y', 'score="-INFINITY"'), []],
  ['a colocation with a primary', colocationXml('x', 'y', 'score="5" with-rsc-role="Promoted"'), ['y']],
  ['a colocation with a replica', colocationXml('x', 'y', 'score="5" with-rsc-role="Unpromoted"'), []],
  ['a replica’s colocation', colocationXml('y', 'x', 'score="5" rsc-role="Slave"'), []],
  ['a lone set', colocateSets(resourceSetXml(['x', 'y', 'z'], 'sequential="false"')), ['y', 'z']],
  ['a set with a negative score', colocateSets(resourceSetXml(['x', 'y'], 'score="-5"')), []],
  ['two sets', colocateSets(resourceSetXml(['x', 'y'], 'sequential="false"') + resourceSetXml(['z'])), ['z']],
])('finds a resource’s direct ties, given %s', ([, constraints, colocatedWith]) => {
  expect(parseCibResources(resources, constraints)[0]).toMatchObject({ colocatedWith, orderedWith: [] });
});

test.for<[string, string, string[]]>([
  ['either direction', orderXml('x', 'y') + orderXml('z', 'x'), ['y', 'z']],
  ['a set', `<rsc_order>${resourceSetXml(['x', 'y', 'z'])}</rsc_order>`, ['y', 'z']],
  ['mere serialisation', orderXml('x', 'y', 'kind="Serialize"'), []],
])('finds what a resource is ordered with, given %s', ([, constraints, orderedWith]) => {
  expect(parseCibResources(resources, constraints)[0]).toMatchObject({ colocatedWith: [], orderedWith });
});

test.for<[string, string | undefined]>([
  ['IPaddr', 'virtual-ip'],
  ['IPaddr2', 'virtual-ip'],
  ['IPv6addr', 'virtual-ip'],
  ['Filesystem', 'filesystem'],
  ['nginx', undefined],
])('the kind of %s is %s', ([type, kind]) => {
  expect(parseCibResources(primitiveXml('x', type))[0]?.primitives).toMatchObject([{ kind }]);
});

test('reads a cluster with hundreds of resources and constraints', () => {
  const ids = Array.from({ length: 400 }, (_, n) => `vm${n}`);
  const constraints = ids.slice(1).map((id) => colocationXml(id, 'vm0') + orderXml('vm0', id));

  const [first, second] = parseCibResources(ids.map((id) => unitXml(id)).join(''), constraints.join(''));

  expect(first?.orderedWith).toEqual(ids.slice(1));
  expect(second?.colocatedWith).toEqual(['vm0']);
  expect(second?.partners).toHaveLength(399);
});

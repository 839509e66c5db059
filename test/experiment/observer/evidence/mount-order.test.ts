import { expect, test } from 'vitest';
import { findMountOrderEvidence } from '../../../../src/experiment/observer/evidence/mount-order.ts';
import {
  filesystemXml,
  groupXml,
  parseCibResources,
  primitiveXml,
  unitXml,
  virtualIpXml,
} from '../../clusters/cib-fixture.ts';
import { httpdEndpoint } from '../network-facts.ts';

const members = {
  ip: virtualIpXml(),
  fs: filesystemXml,
  httpd: primitiveXml('httpd'),
  unit: unitXml('apache', 'httpd'),
  lvm: primitiveXml('lvm', 'LVM-activate'),
};

function findEvidence(order: readonly (keyof typeof members)[]) {
  const resources = parseCibResources(groupXml('web', order.map((id) => members[id]).join('')));
  return findMountOrderEvidence(resources, [httpdEndpoint]);
}

test.for([
  ['ip', 'httpd', 'fs'],
  ['httpd', 'ip', 'fs'],
  ['httpd', 'fs'],
] as const)('the order %j explains lost writes', (order) => {
  expect(findEvidence(order)).toEqual([
    {
      type: 'cluster',
      detail: 'httpd precedes fs in group web, so it serves clients while that filesystem is not mounted',
    },
  ]);
});

test('a server is also recognised by its unit', () => {
  expect(findEvidence(['unit', 'fs'])).toHaveLength(1);
});

test.for([
  ['fs', 'ip', 'httpd'],
  ['ip', 'lvm', 'fs', 'httpd'],
  ['ip', 'lvm', 'fs'],
  ['httpd', 'fs', 'ip'],
] as const)('the order %j explains nothing', (order) => {
  expect(findEvidence(order)).toEqual([]);
});

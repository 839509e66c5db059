import { expect, test } from 'vitest';
import {
  filesystemXml,
  groupXml,
  parseCibResources,
  primitiveXml,
  unitXml,
  virtualIpXml,
} from '../../clusters/cib-fixture.ts';
import { httpdEndpoint } from '../network-facts.ts';
import { findMountOrderEvidence, readLocalDataEvidence } from '../../../../src/experiment/observer/evidence/storage.ts';
import { fakeGuests } from './fake-guests.ts';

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

const resources = parseCibResources(filesystemXml + primitiveXml('export', 'exportfs', { directory: '/export' }));

test('reports the local directory with the most changed files, and the filesystems that move', async () => {
  const guests = fakeGuests(({ line }) => (line === 'local-writes.sh 5' ? '/tmp\n/var/lib/db\n/var/lib/db\n' : ''));

  expect(await readLocalDataEvidence(guests.host('a'), resources, 5999)).toEqual([
    { type: 'local-data', node: 'a', directory: '/var/lib/db', mountPoints: ['/srv'] },
  ]);
});

test('reports nothing if no local file has changed', async () => {
  expect(await readLocalDataEvidence(fakeGuests(() => '').host('a'), resources, 0)).toEqual([]);
});

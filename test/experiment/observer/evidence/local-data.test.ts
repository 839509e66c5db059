import { expect, test } from 'vitest';
import { readLocalDataEvidence } from '../../../../src/experiment/observer/evidence/local-data.ts';
import { filesystemXml, parseCibResources, primitiveXml } from '../../clusters/cib-fixture.ts';
import { fakeGuests } from './fake-guests.ts';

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

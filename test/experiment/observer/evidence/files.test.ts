import { expect, test } from 'vitest';
import { diffFileListings, readFileEvidence } from '../../../../src/experiment/observer/evidence/files.ts';
import { failingNginx, fakeGuests } from './fake-guests.ts';

test('reports missing, different and extra files, except those that identify a guest', () => {
  const common = '644 root   /etc/same\n0a  /etc/same\n';
  const working = `${common}0b  /etc/web.conf\n755 root   /usr/bin/web\n755 root   /etc/run it\n0c  /etc/hostname\n`;
  const failing = `${common}0d  /etc/web.conf\n644 root   /etc/run it\n0e  /etc/hostname\n0f  /etc/override\n`;

  expect(diffFileListings(failing, working)).toEqual({
    missing: ['/usr/bin/web'],
    different: ['/etc/web.conf', '/etc/run it'],
    extra: ['/etc/override'],
  });
});

test('a certificate may differ, but must not be missing', () => {
  expect(diffFileListings('0a  /etc/ssl/x', '0b  /etc/ssl/x\n0c  /etc/ssl/y')).toEqual({
    missing: ['/etc/ssl/y'],
    different: [],
    extra: [],
  });
});

test('also compares the paths in the server’s parameters, and lists its own files first', async () => {
  const guests = fakeGuests(({ node, input }) => (node === 'a' ? `0a  /etc/motd\n0b  ${String(input)}` : ''));

  expect(await readFileEvidence(guests, { ...failingNginx, paths: ['/srv/nginx.conf'] })).toEqual([
    { type: 'files', node: 'b', workingNode: 'a', difference: 'missing', paths: ['/srv/nginx.conf', '/etc/motd'] },
  ]);
});

test('compares nothing without a working node', async () => {
  const guests = fakeGuests(({ node }) => `0a  /etc/${node}`);

  expect(await readFileEvidence(guests, { ...failingNginx, workingNode: undefined })).toEqual([]);
});

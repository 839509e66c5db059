import { hash, randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isFullSoak, soakRows } from '../../soak.ts';
import { newProject } from '../project.ts';

// @module-tag variant

/* The loop of editing and running with one machine, which gets copies of the mounted directories. */

const { directory, start, lab, path, inGuest, write, changedByUp } = newProject();

const labFile = (mounts: string) => `name: loop
hypervisor: kvm
guests: { molly: { disks: { data: 10M, a-name-of-more-than-twenty-letters: 10M } } }
disks: { san: { size: 10M } }
cluster: { stack: none }
setup: { files: [{ from: large, to: /root/large }] }
mounts: [${mounts}]
`;
const mount = '{ from: code, to: /etc/apt }';
const large = randomBytes(9 * 1024 ** 2);
const files = () => inGuest('molly', 'cd /etc/apt && grep -r . | sort');

beforeAll(async () => {
  write('lab.yaml', labFile(mount));
  write('large', large);
  write('code/kept', 'one');
  write('code/old/file', 'old');
  await lab('up');
});

afterAll(async () => {
  await lab('sandbox', 'destroy', '--yes');
  rmSync(directory, { recursive: true });
});

test('the disks have names', async () => {
  const seen = await inGuest('molly', 'cd /dev/disk/by-id; for name in *; do echo $name $(readlink $name); done');

  expect(seen.split('\n')).toEqual([
    expect.stringMatching(/^virtio-a-name-of-mor_[0-9a-f]{6} \.\.\/\.\.\/vdd$/),
    'virtio-data ../../vdc',
    'virtio-san ../../vdb',
    'virtio-system ../../vda',
  ]);
});

test('the machine has the large file and a read-only copy, and a second lab up changes nothing', async () => {
  expect(await inGuest('molly', 'sha256sum < /root/large')).toContain(hash('sha256', large));
  expect(await files()).toBe('kept:one\nold/file:old');
  expect((await start('ssh', 'molly', '--', 'touch /etc/apt/new')).all).toContain('Read-only file system');
  expect(await changedByUp()).toEqual([]);
});

test('lab up copies what has changed', async () => {
  write('code/kept', 'two');
  rmSync(path('code/old'), { recursive: true });
  expect(await changedByUp()).toEqual(['6.mounts-molly']);

  expect(await files()).toBe('kept:two');
});

// In the sample, only the next test boots the machine again.
test.runIf(isFullSoak)('the copy is mounted after a power cut', async () => {
  await lab('fault', 'power', 'molly');

  expect(await changedByUp()).not.toContain('6.mounts-molly');
  expect(await files()).toBe('kept:two');
});

test('each test has the directory as it is then, and no program from before the files of setup', async () => {
  await inGuest('molly', 'touch /run/old');
  for (const version of soakRows(['three'], ['four'])) {
    write('code/kept', version);
    write('test/sees.sh', `#!/bin/sh\nssh molly 'grep ${version} /etc/apt/kept && ! ls /run/old'\n`, 0o755);
    await lab('test', '--yes');
  }
});

test('what a mount has hidden comes back with its end', async () => {
  write('lab.yaml', labFile(''));

  await lab('up');

  expect(await inGuest('molly', 'ls /etc/apt /var/lib/cluster-lab/mounts')).toMatch(/apt\.conf\.d[^]*mounts:$/);
});

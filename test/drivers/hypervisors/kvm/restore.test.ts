import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import checkSpace from '../../../../src/drivers/hypervisors/kvm/check-space.pl';
import overwriteDiskScript from '../../../../src/drivers/hypervisors/kvm/overwrite-disk.pl';
import restoreScript from '../../../../src/drivers/hypervisors/kvm/restore.sh';
import { createTempDirectory } from '../../../cli/process.ts';

/** Creates a snapshot of two disks and molly's memory. Programs in `bin` override the host's. */
function createSnapshot() {
  const directory = createTempDirectory();
  const path = (...names: string[]) => join(directory, ...names);
  const write = (subdirectory: string, texts: Readonly<Record<string, string>>) => {
    mkdirSync(path(subdirectory), { recursive: true });
    for (const [name, text] of Object.entries(texts)) writeFileSync(path(subdirectory, name), text, { mode: 0o755 });
  };
  write('snapshots/clean', { 'molly.img': 'saved system', 'shared.dsk': 'saved data', 'molly.save': 'memory' });
  write('guests', { 'molly.img': 'later system', 'shared.dsk': 'later data' });
  write('bin', { virsh: `#!/bin/sh\necho "$@" | sed 's/.*-q //' >> ${path('virsh.log')}\n` });
  const restore = () => {
    const args = [
      checkSpace,
      overwriteDiskScript,
      path('snapshots/.restoring'),
      path('snapshots/clean'),
      path('guests'),
    ];
    // Use a separate process group so that a test can kill all of it.
    return spawnSync(
      'setsid',
      ['sh', '-c', restoreScript, 'sh', ...args, 'molly', 'molly', 'molly.img', 'shared.dsk'],
      {
        env: { ...process.env, PATH: `${path('bin')}:${process.env.PATH}` },
        encoding: 'utf8',
      },
    );
  };
  const readDisks = () => ['molly.img', 'shared.dsk'].map((name) => readFileSync(path('guests', name), 'utf8'));
  const readLog = () => (existsSync(path('virsh.log')) ? readFileSync(path('virsh.log'), 'utf8') : '');
  const hasMarker = () => existsSync(path('snapshots/.restoring'));
  return { path, write, restore, readDisks, readLog, hasMarker };
}

test('restores disks and memory, and recreates a missing disk', () => {
  const { path, restore, readDisks, readLog, hasMarker } = createSnapshot();
  rmSync(path('guests/shared.dsk'));
  expect(restore()).toMatchObject({ status: 0, stderr: '' });
  expect(readDisks()).toEqual(['saved system', 'saved data']);
  expect(readLog()).toMatch(/save-image-dumpxml .*\ndestroy molly\nrestore .*molly.save\nresume molly\n/);
  expect(hasMarker()).toBe(false);
});

test.each([
  [
    'the disk is full',
    { df: '#!/bin/sh\necho "Filesystem 1-blocks Used Available Capacity Mounted on\n/dev/x 9 9 0 100% /"\n' },
  ],
  [
    'a guest’s saved memory is unreadable',
    { virsh: '#!/bin/sh\ncase "$*" in *save-image*) exit 1;; esac; echo "$@" >> "${0%/bin/*}/virsh.log"\n' },
  ],
  ['the host has no Perl', { perl: '#!/bin/sh\nexit 127\n' }],
])('if %s, nothing changes and no guest stops', (_, programs) => {
  const { path, write, restore, readDisks, readLog, hasMarker } = createSnapshot();
  // The snapshot has data where the disk has none.
  writeFileSync(path('snapshots/clean/shared.dsk'), 'x'.repeat(3 * 2 ** 20));
  truncateSync(path('guests/shared.dsk'), 0);
  write('bin', programs);
  expect(restore().status).toBe(1);
  expect(readDisks()).toEqual(['later system', '']);
  expect(readLog()).not.toContain('destroy');
  expect(hasMarker()).toBe(false);
});

test('a killed restore leaves a marker and can be retried', () => {
  const { path, write, restore, readDisks, readLog, hasMarker } = createSnapshot();
  // The first Perl call checks free space. The second dies along with the rest of the restore.
  const killScript = `#!/bin/sh\nmkdir ${path('once')} 2> /dev/null || kill -9 0\nexec /usr/bin/perl "$@"\n`;
  write('bin', { perl: killScript });
  expect(restore().signal).toBe('SIGKILL');
  expect(readLog()).toContain('destroy molly');
  expect(readLog()).not.toContain('restore');
  expect(hasMarker()).toBe(true);
  rmSync(path('bin/perl'));
  expect(restore().status).toBe(0);
  expect(readDisks()).toEqual(['saved system', 'saved data']);
  expect(hasMarker()).toBe(false);
});

test('a failure midway has an exit code distinct from those of xargs', () => {
  const { path, write, restore, hasMarker } = createSnapshot();
  write('bin', { perl: `#!/bin/sh\nmkdir ${path('once')} 2> /dev/null || exit 255\nexec /usr/bin/perl "$@"\n` });
  expect(restore().status).toBe(2);
  expect(hasMarker()).toBe(true);
});

import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { expandChanges } from '../../src/engine/expand.ts';
import { findManualEditOverwrites, describeChange } from '../../src/model/change.ts';
import { toChangeRecord, formatChange } from '../../src/formats/change-output.ts';
import { createLocalGuestFixture, createLocalGuest } from './local-guest.ts';

const oddNames = [
  'with blank',
  'line\nbreak',
  'back\\slash',
  '-rf',
  "it's $HOME",
  'grüße',
  `${'long'.repeat(40)}/file`,
];
const readMode = (path: string) => fs.statSync(path).mode & 0o777;

describe('setup.files', () => {
  test('copies a file above 8 MiB once, and again after an edit', async () => {
    const { write, up, path } = createLocalGuestFixture(
      'setup: {files: [{from: etcd, to: /usr/local/bin/etcd, mode: 0755}]}',
    );
    for (const letter of ['a', 'b']) {
      const bytes = Buffer.alloc(9 * 1024 ** 2, letter);
      write('here/etcd', bytes);

      const [change] = await up();

      expect(change?.is === 'file' && toChangeRecord(change)).toMatchObject({
        is: 'file',
        sha256: hash('sha256', bytes),
      });
      expect(fs.readFileSync(path('guest/usr/local/bin/etcd')).equals(bytes)).toBe(true);
      expect(await up()).toEqual([]);
    }
  });

  test('keeps a large file that lab did not write', async () => {
    const { write, up, path } = createLocalGuestFixture('setup: {files: [{from: small, to: /opt/file}]}');
    write('here/small', 'small');
    write('guest/opt/file', Buffer.alloc(9 * 1024 ** 2));

    await up();

    expect(fs.readdirSync(path('guest/opt'))).toEqual(['file', expect.stringMatching(/^file\.by-hand-/)]);
  });

  const directoryYaml = 'setup: {files: [{from: app, to: /opt/app}], run: [{command: "true", files: [app]}]}';

  test('copies a directory with modes, links and odd names, and then only what has changed', async () => {
    const { write, read, up, path } = createLocalGuestFixture(directoryYaml);
    for (const name of oddNames) write(`here/app/${name}`, name);
    write('here/app/run', 'one', 0o775);
    write('here/app/key', 'PRIVATE', 0o600);
    fs.mkdirSync(path('here/app/empty'));
    fs.symlinkSync('/etc/passwd', path('here/app/link'));

    expect(
      expandChanges(await up())
        .map(formatChange)
        .join(),
    ).not.toContain('PRIVATE');

    expect(oddNames.map((name) => read(`guest/opt/app/${name}`))).toEqual(oddNames);
    expect(['run', 'key', 'empty'].map((name) => readMode(path(`guest/opt/app/${name}`)))).toEqual([
      0o755, 0o600, 0o755,
    ]);
    expect(fs.readlinkSync(path('guest/opt/app/link'))).toBe('/etc/passwd');
    expect(await up()).toEqual([]);

    write('here/app/run', 'two', 0o775);
    const changes = (await up()).map(describeChange).filter((description) => !description.includes('/cluster-lab/'));
    expect(changes).toEqual([expect.stringMatching(/^copy run \(.* to \/opt\/app$/), 'true']);
  });

  test('keeps other files in a directory, and asks before it overwrites an edit', async () => {
    const { write, read, up, plan, path } = createLocalGuestFixture(directoryYaml);
    write('here/app/conf', 'mine');
    write('guest/opt/app/conf', 'of a package');
    write('guest/opt/app/other', 'other');
    fs.chmodSync(path('guest/opt/app'), 0o700);

    expect(findManualEditOverwrites(await up())).toEqual([]);
    expect(read(`guest/opt/app/conf.by-hand-${hash('sha256', 'of a package').slice(0, 8)}`)).toBe('of a package');
    expect([read('guest/opt/app/conf'), read('guest/opt/app/other')]).toEqual(['mine', 'other']);
    expect(readMode(path('guest/opt/app'))).toBe(0o700);

    write('guest/opt/app/conf', 'edited');
    expect(findManualEditOverwrites(await plan())).toMatchObject([{ manualEdit: { file: 'molly:/opt/app/conf' } }]);
  });

  test('refuses to replace a directory with a file', async () => {
    const { write, plan } = createLocalGuestFixture('setup: {files: [{from: file, to: /opt}]}');
    write('here/file', '');
    write('guest/opt/other', '');

    await expect(plan()).rejects.toThrow('/opt is a directory on molly, but setup.files would replace it with a file');
  });
});

describe('the copy of a mounted directory', () => {
  const copy = `guest/var/lib/cluster-lab/mounts/${hash('sha256', '/src').slice(0, 12)}`;
  const listTree = async (cwd: string) =>
    (await execa('find', ['.', '-printf', '%p %M %l\\0'], { cwd })).stdout.split('\0').sort();

  test('tracks every kind of change and leaves the mount point alone', async () => {
    const { write, read, up, plan, path } = createLocalGuestFixture('mounts: [{from: ., to: /src}]');
    for (const name of [...oddNames, 'gone/deep/file', 'becomes-directory', 'becomes-file/file', 'same-size'])
      write(`here/${name}`, 'one');
    fs.symlinkSync('gone', path('here/was-link'));
    write('guest/src/hidden', 'stays');
    await up();

    for (const name of ['gone', 'line\nbreak', 'becomes-directory', 'becomes-file', 'was-link'])
      fs.rmSync(path(`here/${name}`), { recursive: true });
    for (const name of ['becomes-directory/file', 'becomes-file', 'same-size', 'was-link/deep/file'])
      write(`here/${name}`, 'two');
    fs.chmodSync(path('here/-rf'), 0o700);
    await up();

    expect(await listTree(path(copy))).toEqual(await listTree(path('here')));
    expect([read(`${copy}/same-size`), read('guest/src/hidden')]).toEqual(['two', 'stays']);
    // This guest cannot mount.
    expect((await plan()).map(describeChange)).toEqual(['mkdir -p /src', expect.stringMatching(/^mount /)]);
  });

  test('excludes reports and FIFOs', async () => {
    const { write, up, path } = createLocalGuestFixture('mounts: [{from: ., to: /src}]');
    write('here/lab-report/index.html', '');
    await execa('mkfifo', [path('here/fifo')]);

    await up();

    expect(fs.readdirSync(path(copy))).toEqual([]);
  });
});

test('a command fails with its input stream’s error even if the program succeeds', async () => {
  async function* stream() {
    yield await Promise.resolve(Buffer.from('half'));
    throw new Error('the disk is broken');
  }

  await expect(createLocalGuest(tmpdir()).run(['cat'], { stream })).rejects.toThrow('the disk is broken');
});

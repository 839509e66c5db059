import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { listFilesOutsideProject } from '../../src/api/preflight/outside-files.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory, snapshotTree } from './process.ts';

/* lab.yaml and the files next to it may be untrusted. */

/** Creates a home directory with a key and an untrusted project, which has a regular file and links to the key. */
function createUntrustedProject(yaml: (home: string) => string) {
  const home = realpathSync(createTempDirectory());
  const [cwd, key] = [join(home, 'project'), join(home, 'project-key')];
  mkdirSync(cwd);
  writeFileSync(key, 'secret\n');
  writeFileSync(join(cwd, '..motd'), 'hello\n');
  for (const name of ['link', 'link.deb', 'fence_link']) symlinkSync(key, join(cwd, name));
  const file = join(cwd, 'lab.yaml');
  writeFileSync(file, `guests: {molly: {}}\n${yaml(home)}\n`);
  return { home, cwd, key, file };
}

describe('lab status and --dry-run write nothing', () => {
  test.each([[['status']], [['up', '--dry-run']]])('%j rejects a simulated host in lab.yaml', async (args) => {
    const { home, cwd } = createUntrustedProject((home) => `host: simulated:${home}`);
    const before = snapshotTree(home);
    const { code, stderr } = await runLab(args, { cwd });
    expect(code).toBe(2);
    expect(stderr).toContain('lab.yaml:2:7: host: found "simulated:');
    expect(snapshotTree(home)).toEqual(before);
  });

  test("through a symlink in a simulated host's directory", async () => {
    const { home, cwd } = createUntrustedProject(() => '');
    mkdirSync(join(cwd, '.w'));
    symlinkSync(home, join(cwd, '.w/dom0'));
    const { code, stderr } = await runLab(['up', '--dry-run', '--host', 'simulated:.w'], { cwd });
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining('refuses to follow symlink') });
    expect(existsSync(join(home, 'etc'))).toBe(false);
  });
});

describe('a file outside the project', () => {
  const sha256 = `sha256: ${'a'.repeat(64)}`;

  test.each([
    'setup: {files: [{from: ../project-key, to: /etc/motd}, {from: ..motd, to: /etc/issue}]}',
    'setup: {files: [{from: link, to: /etc/motd}]}',
    'setup: {packages: [link.deb]}',
    'cluster: {resources: link}',
    'fencing: {agent: ./fence_link}',
    `image: {install: {copy: HOME/project/link, ${sha256}}}`,
    'toolstack: xm\ncluster: {stack: cman}\nimage: {install: {virtInstall: {location: HOME/project-key}}}',
  ])('is found by its real path in %s', (text) => {
    const { key, file } = createUntrustedProject((home) => text.replace('HOME', home));
    expect(listFilesOutsideProject(loadLabConfig({ file }), { file })).toEqual([key]);
  });

  test.each([
    ['/dev/sda', 'disks: {shared: {device: /dev/sda}}'],
    ['/srv/payroll.img', 'image: {path: /srv/payroll.img, install: none}'],
  ])('may be %s on the host', (path, text) => {
    const { file } = createUntrustedProject(() => `host: qemu+ssh://root@rei/system\n${text}`);
    expect(listFilesOutsideProject(loadLabConfig({ file }), { file })).toEqual([
      `${path} on qemu+ssh://root@rei/system`,
    ]);
  });

  test('is copied to a guest only after approval, which is requested once', async () => {
    const { cwd, key } = createUntrustedProject(
      () => 'cluster: {stack: none}\nsetup: {files: [{from: link, to: /etc/motd}]}',
    );
    const up = (...args: readonly string[]) => runLab(['up', '--host', 'simulated:world', ...args], { cwd });
    const warning = expect.stringContaining(`references files outside the project directory:\n  ${key}\n`);

    expect(await up('--dry-run')).toMatchObject({ code: 0, stderr: warning });
    expect(await up()).toMatchObject({ code: 2, stderr: warning });
    expect(existsSync(join(cwd, 'world/dom0/guests'))).toBe(false);

    expect(await up('--yes')).toMatchObject({ code: 0, stderr: warning });
    expect(existsSync(join(cwd, 'world/molly/etc/motd'))).toBe(true);
    expect(await up()).toMatchObject({ code: 0, stderr: expect.not.stringContaining(key) });
  });
});

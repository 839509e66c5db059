import * as fs from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { copyFiles, parseCopyLocations } from '../../src/api/copy.ts';
import restore from '../../src/drivers/hypervisors/container/restore.sh';
import save from '../../src/drivers/hypervisors/container/save.sh';
import { parseLab } from '../../src/labs/parse-lab.ts';
import type { Argv } from '../../src/model/host.ts';
import { sh } from '../../src/model/sh.ts';
import copySandboxScript from '../../src/places/sandbox/host/copy-sandbox.sh';
import copyFile from '../../src/places/sandbox/host/copy-file.sh';
import copyRootfsScript from '../../src/places/sandbox/host/copy-rootfs.sh';
import imageHelpersScript from '../../src/places/sandbox/image-helpers.sh';
import archive from '../../src/steps/trees/archive.sh';
import { createTempDirectory } from '../cli/process.ts';
import { createLocalGuestFixture } from '../steps/local-guest.ts';
import { findMatchingSources } from './sources.ts';

/* A copy must use no more disk space than the original. */

const sparseBytes = 256 * 1024 ** 2;

async function createTree(root: string): Promise<void> {
  fs.mkdirSync(root, { recursive: true });
  fs.writeFileSync(join(root, 'sparse'), 'begin');
  fs.truncateSync(join(root, 'sparse'), sparseBytes);
  fs.writeFileSync(join(root, 'one'), 'linked');
  fs.linkSync(join(root, 'one'), join(root, 'two'));
  await execa('python3', ['-c', 'import os, sys; os.setxattr(sys.argv[1], "user.note", b"kept")', join(root, 'one')]);
}

function expectSparse(path: string): void {
  const { size, blocks } = fs.statSync(path);
  expect({ size, isSparse: blocks * 512 < 1024 ** 2 }).toEqual({ size: sparseBytes, isSparse: true });
}

async function run([program, ...args]: Argv, directory: string): Promise<void> {
  // No guest is running here.
  fs.mkdirSync(join(directory, 'bin'), { recursive: true });
  for (const name of ['systemctl', 'virsh']) fs.writeFileSync(join(directory, 'bin', name), '', { mode: 0o755 });
  await execa(program, args, { cwd: directory, env: { PATH: `${directory}/bin:${process.env.PATH ?? ''}` } });
}

const lab = parseLab('guests: [molly]', 'lab.yaml');
const labCopy = async (from: string, to: string) => {
  const [source, target] = parseCopyLocations(lab, [from, to]);
  if (source && target) await copyFiles(source, target, (_, argv) => Promise.resolve(argv));
};

/** For each feature that copies a tree, a function that runs it and returns the copy's path. */
const treeCopiers: Readonly<Record<string, (root: string) => Promise<string>>> = {
  async 'a container snapshot'(root) {
    await createTree(`${root}/molly/changes`);
    await run(sh(save, `${root}/snapshots`, 'one', root, `${root}/cgroups`, 'molly'), root);
    expect(fs.statSync(`${root}/snapshots/one/molly.tar`).size).toBeLessThan(1024 ** 2);
    await run(sh(restore, `${root}/snapshots/one`, `${root}/note`, root, 'molly'), root);
    return `${root}/molly/changes`;
  },
  async 'a worker cluster'(root) {
    for (const name of ['systems', 'host', 'layers', 'images', 'changes/snapshots/one'])
      fs.mkdirSync(`${root}/from/${name}`, { recursive: true });
    await createTree(`${root}/from/changes/tree`);
    await run(sh(copySandboxScript, `${root}/from`, `${root}/to`, '/snapshots', 'one'), root);
    return `${root}/to/changes/tree`;
  },
  async 'an image sent to a server'(root) {
    await createTree(`${root}/from`);
    await run(sh(`${archive}mkdir to && pack -C from -z . | unpack -C to -zf -`), root);
    return `${root}/to`;
  },
  async 'a cached image'(root) {
    await createTree(`${root}/from/root/etc`);
    await run(sh(`${imageHelpersScript}: > from/digest && copy_image "$PWD/from" "$PWD/to"`), root);
    return `${root}/to/root/etc`;
  },
  async 'an additional container root filesystem'(root) {
    await createTree(`${root}/from`);
    await run(sh(copyRootfsScript, 'from', 'unfinished', 'to'), root);
    return `${root}/to`;
  },
  async 'a directory in setup.files'() {
    const { path, up } = createLocalGuestFixture('setup: {files: [{from: tree, to: /tree}]}');
    await createTree(path('here/tree'));
    await up();
    return path('guest/tree');
  },
  async 'a copied mount'() {
    const { path, up } = createLocalGuestFixture('mounts: [{from: tree, to: /tree}]');
    await createTree(path('here/tree'));
    await up();
    const copies = path('guest/var/lib/cluster-lab/mounts');
    return join(copies, ...fs.readdirSync(copies));
  },
  async 'lab copy to a new name'(root) {
    await createTree(`${root}/from`);
    await labCopy(`${root}/from`, `molly:${root}/to`);
    return `${root}/to`;
  },
  async 'lab copy over an existing directory'(root) {
    await createTree(`${root}/tree`);
    fs.mkdirSync(`${root}/to/tree`, { recursive: true });
    await labCopy(`molly:${root}/tree/`, `${root}/to`);
    return `${root}/to/tree`;
  },
};

test.for(Object.entries(treeCopiers))('%s keeps holes, hard links and extended attributes', async ([, copyTree]) => {
  const tree = await copyTree(createTempDirectory());

  expectSparse(join(tree, 'sparse'));
  expect(fs.statSync(join(tree, 'one')).ino).toBe(fs.statSync(join(tree, 'two')).ino);
  const read = 'import os, sys; print(os.getxattr(sys.argv[1], "user.note").decode())';
  expect((await execa('python3', ['-c', read, join(tree, 'one')])).stdout).toBe('kept');
});

test('a single file stays sparse in setup.files and when copied into a sandbox', async () => {
  const { path, up } = createLocalGuestFixture('setup: {files: [{from: sparse, to: /sparse}]}');
  await createTree(path('here'));

  await up();
  await run(sh(copyFile, path('here/sparse'), path('box/sparse')), createTempDirectory());

  expectSparse(path('guest/sparse'));
  expectSparse(path('box/sparse'));
});

test('no other code creates an archive, and every cp of a tree or disk uses -a or --sparse', () => {
  expect(findMatchingSources(/\btar (-[cx]|--(create|extract))|spawn\('tar'|\['tar', /)).toEqual([
    'src/api/copy-receive.sh',
    'src/api/copy-send.sh',
    'src/steps/trees/archive.sh',
    'src/steps/trees/pack-tree.ts',
    'src/steps/trees/unpack.sh',
  ]);
  expect(findMatchingSources(/\bcp(', '| )-\w*[rR]|\bscp -r|'scp', '-|cpSync/)).toEqual([]);
});

test('lab copy accepts a glob and a symlink, and reports a missing file', async () => {
  const root = createTempDirectory();
  await createTree(`${root}/from`);
  fs.symlinkSync('one', `${root}/from/link`);
  fs.mkdirSync(`${root}/to`);

  await labCopy(`molly:${root}/from/tw*`, `${root}/to`);
  await labCopy(`molly:${root}/from/link`, `${root}/to`);
  await labCopy(`${root}/to/.`, `molly:${root}/again`);

  expect(fs.readdirSync(`${root}/again`)).toEqual(['link', 'two']);
  expect(fs.lstatSync(`${root}/again/link`).isFile()).toBe(true);
  await expect(labCopy(`molly:${root}/none`, root)).rejects.toThrow(
    `on molly: ${root}/none: no such file or directory`,
  );
  await expect(labCopy(`${root}/from`, `molly:${root}/no/where`)).rejects.toThrow('/no: no such directory');
  await expect(labCopy(`molly:${root}/from/*`, `${root}/single`)).rejects.toThrow('no such directory');
});

test.for([
  ['an unrequested file', 'touch .profile && tar -c .profile .lab-copy-end', 'it was not requested'],
  ['a hidden file', 'touch .log && tar -c .log .lab-copy-end', 'it was not requested'],
  ['a symlink', 'ln -s /home log && tar -c log .lab-copy-end', 'it was not requested'],
  ['a pipe', 'mkfifo log && tar -c log .lab-copy-end', 'cannot copy devices or pipes'],
  ['an incomplete archive', 'touch log && tar -c log', 'the transfer was interrupted'],
] as const)('lab copy accepts nothing from a guest that sends %s', async ([, script, message]) => {
  const [guest, local] = [createTempDirectory(), createTempDirectory()];
  const [source, target] = parseCopyLocations(lab, ['molly:*log', local]);
  const hostile = () => Promise.resolve(sh(`cd "$1" && touch .lab-copy-end && ${script}`, guest));

  await expect(source && target && copyFiles(source, target, hostile)).rejects.toThrow(message);

  expect(fs.readdirSync(local)).toEqual([]);
});

test('lab copy follows only the symlink it is given, and never writes through one', async () => {
  const root = createTempDirectory();
  for (const name of ['from', 'outside', 'to']) fs.mkdirSync(`${root}/${name}`);
  fs.symlinkSync('from', `${root}/current`);
  fs.symlinkSync(`${root}/outside`, `${root}/from/inner`);
  await labCopy(`molly:${root}/current`, `${root}/to`);
  expect(fs.lstatSync(`${root}/to/current/inner`).isSymbolicLink()).toBe(true);
  fs.rmSync(`${root}/from/inner`);
  await createTree(`${root}/from/inner`);

  await expect(labCopy(`molly:${root}/current`, `${root}/to`)).rejects.toThrow('inner');

  expect(fs.readdirSync(`${root}/outside`)).toEqual([]);
});

test("lab copy preserves a file's owner and does not replace a device", async () => {
  const root = createTempDirectory();
  for (const name of ['new', 'old']) fs.writeFileSync(`${root}/${name}`, name);
  fs.chownSync(`${root}/old`, 105, 105);
  fs.symlinkSync('/dev/null', `${root}/null`);

  for (const name of ['old', 'null']) await labCopy(`${root}/new`, `molly:${root}/${name}`);

  expect([fs.readFileSync(`${root}/old`, 'utf8'), fs.statSync(`${root}/old`).uid]).toEqual(['new', 105]);
  expect(fs.statSync(`${root}/null`).isCharacterDevice()).toBe(true);
});

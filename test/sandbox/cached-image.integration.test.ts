import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { executeRun } from '../../src/engine/scheduler.ts';
import { HostConnectionPool } from '../../src/hosts/connection-pool.ts';
import { type Change, command } from '../../src/model/change.ts';
import { InterruptedError } from '../../src/model/errors.ts';
import { sh } from '../../src/model/sh.ts';
import { removeSandboxDirArgv } from '../../src/places/sandbox/namespaces.ts';
import { ensureCachedImage } from '../../src/places/sandbox/cached-image.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createEngineHarness } from '../engine/harness.ts';

/* Runs the real steps and scripts on a tiny image. test/real/containers/cache.test.ts covers full images. */

const files = ['bin/sh', 'etc/crontab', 'var/lib/qemu/state'];
const populateScript = 'mkdir "$1" && cd "$1" && shift && for f; do mkdir -p "${f%/*}" && echo "$f" > "$f"; done';

interface Options {
  /** Extra changes to apply at the end of the build. */
  readonly extraChanges?: readonly Change[];
  readonly signal?: AbortSignal;
  /** The lab directory. */
  readonly state?: string;
}

/** Provides the image to a new lab. */
async function getImage(cache: string, { extraChanges = [], signal, state = createTempDirectory() }: Options = {}) {
  const cached = join(cache, 'tiny');
  const labCopy = join(state, 'systems/tiny');
  const locations = { machine: getLocalMachine(), labCopy, cached, cacheStaging: `${cached}.${state.slice(-6)}` };
  let wasBuilt = false;
  const recordBuild: Change = { is: 'act', message: 'note the build', act: async () => void (wasBuilt = true) };
  const build = (root: string) => [recordBuild, command(sh(populateScript, root, ...files)), ...extraChanges];
  const request = { forSandbox: locations, forBuild: locations, isUsed: () => Promise.resolve(false) };
  const step = ensureCachedImage('image', { name: 'tiny', build }, request);
  const { options, steps } = createEngineHarness([{ ...step, id: 'image', on: 'local', after: [] }]);
  const hosts = new HostConnectionPool({ hosts: new Map() });
  await executeRun({ ...options, hosts, signal }).finally(() => hosts.close());
  return { labCopy, state, wasBuilt, failure: steps[0]?.failure };
}

function expectIntact({ labCopy, failure }: Awaited<ReturnType<typeof getImage>>): void {
  expect(failure).toBeUndefined();
  for (const file of files) expect(readFileSync(join(labCopy, 'root', file), 'utf8')).toBe(`${file}\n`);
}

async function mountSmallDisk(size: string): Promise<string> {
  const directory = join(createTempDirectory(), 'disk');
  mkdirSync(directory);
  await execa('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory]);
  onTestFinished(async () => {
    await execa('umount', ['--lazy', directory]);
  });
  return directory;
}

test('a second lab takes the image from the cache, and both keep it when the cache is deleted', async () => {
  const cache = join(createTempDirectory(), 'cache');
  const [first, second] = [await getImage(cache), await getImage(cache)];
  expect([first.wasBuilt, second.wasBuilt]).toEqual([true, false]);
  const countLinks = (file: string) => statSync(join(second.labCopy, 'root', file)).nlink;
  expect([countLinks('bin/sh'), countLinks('etc/crontab')]).toEqual([3, 1]);
  for (const directory of [second.labCopy, join(cache, 'tiny')]) expect(statSync(directory).mode & 0o777).toBe(0o700);

  rmSync(cache, { recursive: true });

  expectIntact(first);
  expectIntact(second);
  expect((await getImage(cache, { state: first.state })).wasBuilt).toBe(false);
});

test.each<[string, (image: string) => unknown]>([
  ['is missing a file', (image) => rmSync(join(image, 'root/bin/sh'))],
  ['is missing its digest', (image) => rmSync(join(image, 'digest'))],
  ['has only its digest', (image) => rmSync(join(image, 'root'), { recursive: true })],
  ['has only directories', (image) => execa('find', [image, '-type', 'f', '-delete'])],
  ['has a truncated file', (image) => truncateSync(join(image, 'root/bin/sh'), 1)],
  ['has the wrong ownership', (image) => execa('chown', ['-R', '1000', image])],
])('an image that %s is rebuilt', async (_, damage) => {
  const cache = createTempDirectory();
  await getImage(cache);
  await damage(join(cache, 'tiny'));

  const next = await getImage(cache);

  expect(next.wasBuilt).toBe(true);
  expectIntact(next);
  expect((await getImage(cache)).wasBuilt).toBe(false);
});

test('labs that start concurrently all get the image, even if it is damaged', async () => {
  const cache = createTempDirectory();
  for (let round = 0; round < 3; round++) {
    const labs = await Promise.all([getImage(cache), getImage(cache), getImage(cache)]);

    labs.forEach(expectIntact);
    expect(readdirSync(cache)).toEqual(['tiny']);
    expect((await getImage(cache)).wasBuilt).toBe(false);
    rmSync(join(cache, 'tiny/root/bin/sh'));
  }
});

test('labs get the image while the cache is being deleted repeatedly', async () => {
  const cache = join(createTempDirectory(), 'cache');
  const cleaner = execa('sh', ['-c', 'while sleep 0.02; do rm -rf "$0"; done', cache], { reject: false });
  onTestFinished(() => void cleaner.kill());

  for (let round = 0; round < 5; round++) (await Promise.all([getImage(cache), getImage(cache)])).forEach(expectIntact);
});

test('a build that fails or is interrupted leaves nothing', async () => {
  const [cache, state] = [createTempDirectory(), createTempDirectory()];
  const { failure } = await getImage(cache, { state, extraChanges: [command(['false'])] });
  expect(failure?.name).toBe('CommandFailedError');
  expect([...readdirSync(cache), ...readdirSync(join(state, 'systems'))]).toEqual([]);

  const ctrlC = new AbortController();
  const interrupt: Change = { is: 'act', message: 'Ctrl-C', act: async () => ctrlC.abort() };
  await expect(getImage(cache, { state, extraChanges: [interrupt], signal: ctrlC.signal })).rejects.toThrow(
    InterruptedError,
  );
  expect([...readdirSync(cache), ...readdirSync(join(state, 'systems'))]).toEqual([]);
});

test('a cache on another filesystem receives a copy', async () => {
  const cache = await mountSmallDisk('1M');
  await getImage(cache);

  const second = await getImage(cache);

  expect(second.wasBuilt).toBe(false);
  expectIntact(second);
});

test('if the lab’s disk is full, the cached image is kept and the hint mentions `directory`', async () => {
  const cache = createTempDirectory();
  await getImage(cache);
  const state = await mountSmallDisk('4k');

  const { failure } = await getImage(cache, { state });

  expect(String(failure?.hint)).toContain('set "directory" in lab.yaml');
  expect(readdirSync(join(state, 'systems'))).toEqual([]);
  expect((await getImage(cache)).wasBuilt).toBe(false);
});

test('a cache entry can be removed from a full disk', async () => {
  const cache = await mountSmallDisk('1M');
  await getImage(cache);
  await execa('sh', ['-c', 'cat /dev/zero > "$0/filler"', cache], { reject: false });

  const [program, ...args] = removeSandboxDirArgv(getLocalMachine(), join(cache, 'tiny'));
  await execa(program, args);

  expect(existsSync(join(cache, 'tiny'))).toBe(false);
});

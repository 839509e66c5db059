import { appendFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import imageHelpersScript from '../../../src/places/sandbox/image-helpers.sh';
import { directory, environment } from '../lab.ts';
import { seed, showSeedOnFailure } from '../../seed.ts';
import { defaultRelease } from '../release.ts';

/*
 * `lab up` must succeed when a random part of the cache is deleted.
 * A build takes minutes, so quick-mmdebstrap.sh replaces mmdebstrap(1); everything else is real.
 * Files are only ever deleted, never modified, because they are hard links into the user's cache.
 */

const cache = join(directory, 'cache/lab');

let randomState = seed + 1;
/** A number from 0 to 1 (Park and Miller, 1993). */
const random = () => (randomState = (randomState * 48_271) % 0x7fff_ffff) / 0x7fff_ffff;
const pickRandom = <T>(items: readonly T[]) => items[Math.floor(random() * items.length)];

const withQuickBuild = 'mount --bind "$0" /usr/bin/mmdebstrap && exec "$@"';
const quickBuildArgv = [
  'unshare',
  '--mount',
  'sh',
  '-c',
  withQuickBuild,
  resolve('test/real/containers/quick-mmdebstrap.sh'),
];
const privateCacheEnv = { XDG_CACHE_HOME: join(directory, 'cache'), WHOLE_CACHE: getLocalMachine().cache };

async function run(name: string, argv: readonly string[], extraEnv: NodeJS.ProcessEnv = {}): Promise<string> {
  const options = {
    cwd: join(directory, name),
    env: { ...environment, ...extraEnv },
    all: true,
    reject: false,
  } as const;
  const { exitCode, all } = await execa('env', argv, options);
  expect(exitCode, all.slice(-4000)).toBe(0);
  return all;
}

const lab = (name: string, ...args: readonly string[]) =>
  run(name, [...quickBuildArgv, resolve('lab'), ...args], privateCacheEnv);

/** Deletes part of the cache. Ignores find(1) errors, because lab may be changing the cache concurrently. */
async function deletePart(): Promise<string> {
  const find = async (...tests: readonly string[]) =>
    (await execa('find', [cache, ...tests], { reject: false, lines: true })).stdout;
  const anyOf = async (...tests: readonly string[]) => [pickRandom(await find(...tests)) ?? cache];
  const sampleFiles = async (fraction: number) => (await find('!', '-type', 'd')).filter(() => random() < fraction);
  const selectors = {
    everything: async () => [cache],
    'an image': () => anyOf('-mindepth', '1', '-maxdepth', '1'),
    'a directory near the top': () => anyOf('-mindepth', '2', '-maxdepth', '4', '-type', 'd'),
    'any directory': () => anyOf('-mindepth', '2', '-type', 'd'),
    'one file': () => anyOf('!', '-type', 'd'),
    'some files': () => sampleFiles(random() / 2),
    'all files': () => sampleFiles(1),
  };
  const [label, choose] = pickRandom(Object.entries(selectors)) ?? ['', selectors.everything];
  const paths = await choose();
  await execa('xargs', ['-0', 'rm', '-rf'], { input: paths.join('\0'), reject: false });
  return `${label} (${paths.length === 1 ? paths.join().slice(cache.length) : paths.length})`;
}

/** `lab up` reads only a few files, so check the rest against dpkg's file lists. */
async function expectNoMissingFiles(name: string): Promise<void> {
  // The images omit translations, and the sandbox image also omits documentation.
  const listed = `cat /var/lib/dpkg/info/*.list | grep '^/usr/' | grep -vE '^/usr/share/(locale|doc|man)/'`;
  const missing = `${listed} | tr '\\n' '\\0' | xargs -0 ls -d > /dev/null`;
  await Promise.all([lab(name, 'ssh', 'molly', '--', missing), lab(name, 'sandbox', 'ssh', '--', 'sh', '-c', missing)]);
}

const names = ['first', 'second'];

beforeEach(showSeedOnFailure);

beforeAll(async () => {
  for (const name of names) {
    mkdirSync(join(directory, name));
    const text = `name: ${name}\nhypervisor: container\nguests: [molly]\ncluster: { stack: none }\n`;
    writeFileSync(join(directory, name, 'lab.yaml'), text);
  }
});

afterAll(async () => {
  for (const name of names) await lab(name, 'destroy', '--yes');
  rmSync(directory, { recursive: true });
});

test('two labs can start concurrently with an empty cache', async () => {
  await Promise.all(names.map((name) => lab(name, 'up')));

  for (const name of names) await expectNoMissingFiles(name);
  expect(readdirSync(cache).filter((name) => name.includes('.'))).toEqual([]);
  await lab('second', 'destroy', '--yes');
});

test('lab up succeeds while part of the cache is being deleted', async () => {
  await lab('first', 'destroy', '--yes');
  const deleted = setTimeout(500 + 3000 * random()).then(deletePart);

  await lab('first', 'up');

  process.stdout.write(`  deleted: ${await deleted}\n`);
  await expectNoMissingFiles('first');
});

test('a layer with an outdated base is rebuilt, and lab prune keeps it while in use', async () => {
  await lab('first', 'destroy', '--yes');
  appendFileSync(join(directory, 'first/lab.yaml'), 'setup: { packages: [hello] }\n');
  const [layer = ''] = /packages-[0-9a-f]{16}/.exec(await lab('first', 'up', '--dry-run', '--json')) ?? [];
  const oldLayer = 'mkdir -p "$1/root" && echo old > "$1/root/digest-of-base" && compute_checksum "$1" > "$1/digest"';
  await execa('sh', ['-c', imageHelpersScript + oldLayer, 'sh', join(cache, layer)]);

  await lab('first', 'sandbox', 'up');
  await lab('first', 'prune', '--yes');

  expect(readdirSync(join(cache, layer, `root/var/lib/cluster-lab-systems/${defaultRelease}/root/usr/bin`))).toEqual([
    'hello',
  ]);
});

test('lab prune empties the cache when no lab is left', async () => {
  await lab('first', 'destroy', '--yes');

  await lab('first', 'prune', '--yes');

  expect(readdirSync(cache)).toEqual([]);
});

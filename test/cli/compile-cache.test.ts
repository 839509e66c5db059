import {
  chmodSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';

function createUser() {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'compiled-'));
  const directory = join(TMPDIR, `lab-${userInfo().uid}`);
  const HOME = mkdtempSync(join(tmpdir(), 'home-'));
  const start = () => execa(process.execPath, ['dist/lab.js', '--version'], { env: { TMPDIR, HOME } });
  return { start, directory };
}

test('the compile cache is reused, and replaced if it is corrupt', async () => {
  const { start, directory } = createUser();
  await start();
  const [file = ''] = globSync(join(directory, 'compile-cache/*/*'));
  const { mtimeMs } = statSync(file);
  await start();
  expect(statSync(file).mtimeMs).toBe(mtimeMs);

  const corrupted = readFileSync(file).fill(0, 100);
  writeFileSync(file, corrupted);
  await start();

  expect(readFileSync(file).equals(corrupted)).toBe(false);
});

test('no code is cached in a directory that other users can write to', async () => {
  const { start, directory } = createUser();
  mkdirSync(directory);
  chmodSync(directory, 0o777);

  await start();

  expect(readdirSync(directory)).toEqual([]);
});

test('no code is cached under a world-writable directory without the sticky bit', async () => {
  const { start, directory } = createUser();
  chmodSync(dirname(directory), 0o777);

  await start();

  expect(readdirSync(dirname(directory))).toEqual([]);
});

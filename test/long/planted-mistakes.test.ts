import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterEach, expect, test } from 'vitest';
import { directory as parent, environment } from '../real/lab.ts';

/*
 * `lab fault random` on examples/promotable, with and without the mistakes that its README names.
 */

const directory = join(parent, 'planted');
const right = readFileSync('examples/promotable/tally', 'utf8');

const lab = (...args: readonly string[]) =>
  execa(resolve('lab'), args, { cwd: directory, env: environment, reject: false, stdin: 'ignore', all: true });

async function randomFaults(agent: string) {
  cpSync('examples/promotable', directory, { recursive: true });
  writeFileSync(join(directory, 'tally'), agent);
  expect(await lab('up')).toMatchObject({ exitCode: 0 });
  return lab('fault', 'random', '--no-shorten');
}
afterEach(async () => {
  await lab('sandbox', 'destroy');
});

test.each([
  ['demote', /^FAILED +\d+ acknowledged writes? lost/m],
  ['stop', /^FAILED +tally on \w+: stop failed: error.*, after lab fault kill-resource tally/m],
  ['monitor', /^FAILED +the cluster did not notice it/m],
])('a mistake in %s is found', async (action, verdict) => {
  const { exitCode, all } = await randomFaults(right.replace(new RegExp(`.*needed by ${action}\n`), ''));
  expect(all).toMatch(verdict);
  expect(exitCode).toBe(1);
});

test('the right agent passes', async () => {
  const { exitCode, all } = await randomFaults(right);
  expect(exitCode, all).toBe(0);
});

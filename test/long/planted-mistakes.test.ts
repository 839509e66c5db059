import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterEach, expect, test } from 'vitest';
import { directory as parent, environment } from '../real/lab.ts';

/*
 * `lab fault random` on examples/promotable, with and without the mistakes that its README names. LAB_REAL_MINUTES says how long the right agent is tried.
 */

const directory = join(parent, 'planted');
const right = readFileSync('examples/promotable/tally', 'utf8');

const lab = (...args: readonly string[]) =>
  execa(resolve('lab'), args, { cwd: directory, env: environment, reject: false, stdin: 'ignore', all: true });

async function randomFaults(agent: string, minutes: number) {
  cpSync('examples/promotable', directory, { recursive: true });
  writeFileSync(join(directory, 'tally'), agent);
  expect(await lab('up')).toMatchObject({ exitCode: 0 });
  return lab('fault', 'random', '--for', `${minutes}m`);
}
afterEach(async () => {
  await lab('sandbox', 'destroy');
});

test.each([
  ['demote', /^FAILED +\d+ acknowledged writes? lost/m],
  ['stop', /^FAILED +tally on \w+: stop failed: error, after lab fault kill-resource tally/m],
  ['monitor', /^FAILED +no answer for/m],
])('a mistake in %s is found within five minutes', async (action, verdict) => {
  const { exitCode, all } = await randomFaults(right.replace(new RegExp(`.*needed by ${action}\n`), ''), 5);
  expect(all).toMatch(verdict);
  expect(exitCode).toBe(1);
});

const minutes = Number(process.env.LAB_REAL_MINUTES ?? 5);

test('the right agent passes', { timeout: (minutes + 15) * 60_000 }, async () => {
  const { exitCode, all } = await randomFaults(right, minutes);
  expect(exitCode, all).toBe(0);
});

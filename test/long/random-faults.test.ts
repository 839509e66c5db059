import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { directory as parent, environment } from '../real/lab.ts';
import { soakSize } from '../soak.ts';

/*
 * `lab fault random` on a small service that stores numbers on the shared disk.
 */

const directory = join(parent, 'ledger');
const agent = join(directory, 'ledger');
const duration = `${soakSize(1, 30)}m`;

const lab = (...args: readonly string[]) =>
  execa(process.execPath, [resolve('dist/lab.js'), ...args], {
    cwd: directory,
    env: environment,
    reject: false,
    stdin: 'ignore',
    all: true,
  });
const faults = () =>
  lab(
    'fault',
    'random',
    '--write',
    './write.sh',
    '--read',
    './read.sh',
    '--for',
    duration,
    '--back-within',
    '3m',
    '--seed',
    '2',
  );

beforeAll(async () => {
  cpSync('test/long/ledger', directory, { recursive: true });
  const { exitCode, all } = await lab('up', '--yes');
  expect(exitCode, all.slice(-4000)).toBe(0);
});
afterAll(async () => {
  await lab('sandbox', 'destroy');
});

test('a service that keeps its data passes', async () => {
  const { exitCode, all } = await faults();
  process.stdout.write(`${all}\n`);
  expect(exitCode).toBe(0);
});

test('a service that loses its last write when it moves is found', async () => {
  const text = readFileSync(agent, 'utf8');
  writeFileSync(agent, text.replace('# MISTAKE', "sed -i '$d' $file"));
  expect(await lab('up', '--yes')).toMatchObject({ exitCode: 0 });
  const { exitCode, all } = await faults();
  process.stdout.write(`${all}\n`);
  expect(exitCode).toBe(1);
  expect(all).toMatch(/^FAILED {2}\d+ acknowledged writes? lost: \d+ was acknowledged/m);
});

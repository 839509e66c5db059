import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import { directory as parent, expectSuccess, spawnLab } from '../lab.ts';
import { bootSshServer } from './ssh-server.ts';

/* Runs `lab check` on the tutorial's lab in a sandbox on an SSH server. The tests share one lab. */

const directory = join(parent, 'remote-check');
const file = join(directory, 'lab.yaml');
const tutorial = `${readFileSync('examples/tutorial/lab.yaml', 'utf8')}host: ssh://ada@server\n`;

let server: Awaited<ReturnType<typeof bootSshServer>> | undefined;

const check = (...args: readonly string[]) => spawnLab(['check', '--file', file, ...args], server?.env).ended;

beforeAll(async () => {
  cpSync('examples/tutorial', directory, { recursive: true });
  server = await bootSshServer(directory);
});
afterAll(async () => {
  await server?.end();
  rmSync(directory, { recursive: true, force: true });
});

test('the probe measures the downtime and its phases', async () => {
  writeFileSync(file, tutorial.replace(/^clients:.*\n/m, ''));

  const run = await check('--only', 'power', '--json');

  expectSuccess(run);
  const results = run.stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as ScenarioResult);
  const { downtimeMs = NaN, phases } = results.find(({ scenario }) => scenario === 'power') ?? {};
  expect(Object.keys(phases ?? {})).toEqual(['detectMs', 'fenceMs', 'startMs']);
  expect(downtimeMs).toBeGreaterThan(phases?.detectMs ?? NaN);
});

test('a client that cannot reach the remote network gets a hint', async () => {
  writeFileSync(file, tutorial);

  const { code, stderr } = await check('--only', 'standby');

  expect(stderr.replace(/\s+/g, ' ')).toMatch(/the first read failed.*ssh GUEST/);
  expect(code).toBe(2);
});

test('a client that follows the hint measures the downtime', async () => {
  writeFileSync(join(directory, 'read.sh'), '#!/bin/sh\nexec ssh node3 http-get 192.168.77.100\n');

  const run = await check('--only', 'standby');

  expectSuccess(run);
  expect(run.stdout).toMatch(/passed .* standby +[\d.]+ s +\d+ of \d+/);
});

import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { assertRunnableProgram } from '../../src/experiment/programs/runnable.ts';
import { runUserProgram } from '../../src/experiment/programs/run-program.ts';
import { discoverTests } from '../../src/experiment/test-runner/runs.ts';
import type { Argv } from '../../src/model/host.ts';
import { buildUserScriptCommand } from '../../src/steps/user-script.ts';
import { createTempDirectory } from '../cli/process.ts';
import { createLocalGuestFixture } from '../steps/local-guest.ts';
import { defineProgramTests, programRunners, runSetupCommand } from './program-runners.ts';

/* All user programs are started the same way. These tests run guest programs locally. */

// An agent needs python3, so programs.integration.test.ts covers it.
describe.each(Object.keys(programRunners).filter((kind) => kind !== 'agent'))('a program run as %s', (kind) =>
  defineProgramTests(kind),
);

test("a report includes a test's first and last lines, even an unterminated one", async () => {
  const lines: string[] = [];
  const argv: Argv = ['sh', '-c', 'seq 20000; printf end; false'];

  const { failure } = await runUserProgram(argv, process.env, 60_000, undefined, (line) => lines.push(line));

  expect(lines.slice(9999, 10_002)).toEqual(['10000', '… (lines omitted)', '19802']);
  expect([lines.at(-1), failure]).toEqual(['end', 'exit code 1']);
});

test('output is available while a setup command is still running', async () => {
  const gate = join(createTempDirectory(), 'gate');
  writeFileSync(gate, '');
  const { argv, input } = buildUserScriptCommand(`echo waiting >&2; while [ -e ${gate} ]; do sleep 0.1; done`);

  expect(String(await once(execa(argv[0], argv.slice(1), { input }).stderr, 'data'))).toBe('waiting\n');
});

test('a server that setup starts with & keeps running and can print', async () => {
  const directory = createTempDirectory();
  const server = `until [ -e ${directory}/go ]; do sleep 0.05; done; seq 100000; seq 100000 >&2
    touch ${directory}/done`;

  await runSetupCommand(`(set -e; ${server}) &`);

  writeFileSync(join(directory, 'go'), '');
  await expect.poll(() => readFileSync(join(directory, 'done'), 'utf8'), { timeout: 30_000 }).toBe('');
});

test('only programs in test/ count as tests, and lab lists the other files', () => {
  const directory = createTempDirectory();
  const files = { 'ok.sh': 0o755, 'ok.sh~': 0o755, '.gitkeep': 0o644, 'README.md': 0o644, 'conftest.py': 0o644 };
  for (const [name, mode] of Object.entries(files)) writeFileSync(join(directory, name), 'true\n', { mode });
  writeFileSync(join(directory, 'forgotten.sh'), '#!/bin/sh\n');
  symlinkSync('ok.sh', join(directory, 'link.sh'));
  mkdirSync(join(directory, 'data'));

  const { tests, others } = discoverTests(directory);

  expect(tests.map((path) => basename(path))).toEqual(['forgotten.sh', 'link.sh', 'ok.sh']);
  expect(others.map((path) => basename(path))).toEqual(['README.md', 'conftest.py', 'data', 'ok.sh~']);
});

test.for(['#!/bin/sh\r\ntrue\r\n', '\uFEFF#!/bin/sh\r\ntrue\r\n'])('the hint fixes %j', async (text) => {
  const path = join(createTempDirectory(), 'my test');
  writeFileSync(path, text, { mode: 0o755 });
  const hint = await Promise.resolve(path)
    .then(assertRunnableProgram)
    .catch((error: unknown) => (error as { diagnostics: [{ hint: string }] }).diagnostics[0].hint);

  await execa('sh', ['-c', String(hint).replace(/^to .*?, run: /, '')]);

  expect(readFileSync(path, 'utf8')).toBe('#!/bin/sh\ntrue\n');
});

test("lab up reports the health program's interpreter if it is missing on a guest", async () => {
  const { write, up } = createLocalGuestFixture('cluster: { stack: none, health: health.py, units: [etcd] }');
  write('here/health.py', '#!/usr/bin/env python4\n');

  await expect(up()).rejects.toThrow('health.py requires the interpreter python4, which is not installed on molly');
});

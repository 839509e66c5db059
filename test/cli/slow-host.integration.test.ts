import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { lab as labProcess, labThatIsUp, lines, scratch, start } from './process.ts';

const on = ['--host', 'simulated:world'];

test('without a terminal, stderr names the slow host in one line, and stdout stays as it is', async () => {
  const cwd = await labThatIsUp();
  writeFileSync(join(cwd, 'world/trouble.json'), '{ "answerMs": 1300 }');
  const run = await labProcess(['down', '--dry-run', '--json', ...on], { cwd });
  expect(run.stderr).toMatch(/^lab: reading dom0 … \d s\n/);
  expect(lines(run.stdout).at(-1)).toMatchObject({ event: 'summary', failed: 0 });
});

test.each([
  ...[
    'up',
    'up --dry-run --json',
    'status',
    'fence-test',
    'fault end',
    'wait',
    'doctor --json',
    'ssh molly',
    'ssh-config',
  ],
  ...['copy here molly:there', 'inventory', 'console molly', 'down', 'destroy --yes', 'snapshot list'],
])('lab %s names the host while it waits for the first answer', async (command) => {
  const cwd = scratch();
  writeFileSync(join(cwd, 'ssh'), '#!/bin/sh\nexec cat > /dev/null\n', { mode: 0o755 });
  const args = [...command.split(' '), '--host', 'ssh://root@ayanami'];
  const { child, ended } = start(args, { cwd, PATH: `${cwd}:${process.env.PATH}` });
  const [shown] = await once(child.stderr, 'data');
  expect(String(shown)).toMatch(/^lab: reading \w+ … \d s\n/);
  child.kill('SIGKILL');
  await ended;
});

test('--debug logs each command to stderr, and LAB_DEBUG to a file that only its owner can read', async () => {
  const cwd = await labThatIsUp();
  const log = join(cwd, 'debug.log');
  const run = await lab(['status', '--debug', ...on], { cwd, LAB_DEBUG: log });
  expect(run.stderr).toMatch(/^\S+Z molly \d+\.\d{3} s, exit code 0: systemctl is-system-running$/m);
  expect(run.stderr.replace(/^lab: reading .*\n/gm, '')).toContain(readFileSync(log, 'utf8'));
  expect(statSync(log).mode & 0o777).toBe(0o600);
});

test('a debug log that cannot be written is bad input', async () => {
  const cwd = await labThatIsUp();
  const run = await lab(['status', ...on], { cwd, LAB_DEBUG: join(cwd, 'nowhere/log') });
  expect(run).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining('LAB_DEBUG: cannot be written') });
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

/** Returns a function that runs command lines in one scratch directory. */
function createRunner() {
  const cwd = createTempDirectory();
  return (line: string, env = {}) => runLab(line.split(' '), { cwd, ...env });
}

test('the cookbook lab is labelled as simulated, and is listed for as long as it exists', async () => {
  const run = createRunner();

  const { stderr } = await run('up --cookbook', { LAB_HOST: 'ssh://root@real.invalid' });

  expect(stderr).toMatch(/^lab: the host is simulated[^]*the host was simulated.*\n$/);
  expect((await run('list')).stdout).toMatch(/^lolcats +running +2 VMs +simulated \(--cookbook\)/m);
  expect((await run('status')).stdout).toContain('run: lab status --cookbook\n');
  await run('destroy --cookbook --yes');
  expect((await run('list')).stdout).not.toContain('simulated');
});

test('commands that the simulator cannot serve say so', async () => {
  const run = createRunner();
  await run('up --cookbook');
  const commands = [
    'ssh molly',
    'ssh molly top',
    'console molly',
    'copy molly:/etc/hosts .',
    'fault kill-process molly fenced',
  ];

  for (const command of [...commands, 'logs', 'forward 0 molly:80', 'ssh-config', 'inventory']) {
    const { code, stderr } = await run(`${command} --cookbook`);
    expect.soft(code, command).not.toBe(0);
    expect.soft(stderr, command).toMatch(/ simulated /);
  }
  const [, hint = ''] = /use: lab (.*)/.exec((await run('ssh molly --cookbook')).stderr) ?? [];
  expect(await run(hint)).toMatchObject({ code: 0 });
});

test('if the state directory cannot be created, the hint moves the simulation elsewhere', async () => {
  const run = createRunner();
  const env = { XDG_STATE_HOME: join(createTempDirectory(), 'file') };
  writeFileSync(env.XDG_STATE_HOME, '');

  expect((await run('up --cookbook --dry-run', env)).stderr).toContain('--host "simulated:$(mktemp -d)"');
  expect(await run(`up --cookbook --host simulated:${createTempDirectory()}`, env)).toMatchObject({ code: 0 });
});

test('--detailed-exitcode exits with 5 unless the lab is up to date, and requires --dry-run', async () => {
  const run = createRunner();
  const plan = async () => (await run('up --cookbook --dry-run --detailed-exitcode')).code;

  expect(await run('up --cookbook --detailed-exitcode')).toMatchObject({ code: 2, stdout: '' });
  expect(await plan()).toBe(5);
  await run('up --cookbook');
  expect(await plan()).toBe(0);
  await run('down --cookbook');
  expect(await plan()).toBe(5);
});

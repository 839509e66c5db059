import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { getCookbookFile } from '../../src/labs/cookbook.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { seedSimulatedHost } from '../../src/places/simulator/index.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';
import { createStubDom0 } from './stub-host.ts';

/** Creates an empty simulated RHEL 5 dom0. */
async function createXmDom0() {
  const cwd = createTempDirectory();
  await seedSimulatedHost(join(cwd, 'dom0'), { era: 'red-hat', hostname: 'ayanami' });
  const run = (line: string) => runLab([...line.split(' '), '--host', 'simulated:dom0'], { cwd });
  return { cwd, run, file: join(cwd, 'lab.yaml') };
}

test.each(['', 'guests: [molly, frederick]\n'])(
  'on an xm dom0 with lab.yaml %j, the printed lines are enough to build a cman cluster',
  async (source) => {
    const { run, file } = await createXmDom0();
    if (source) writeFileSync(file, source);

    const { code, stderr } = await run('up');
    const lines = stderr.match(/(?<=^ {4}).*/gm) ?? [];
    expect(code).toBe(2);
    expect(await run('up --dry-run')).toMatchObject({ code, stderr: expect.stringContaining(lines.join('\n    ')) });
    writeFileSync(file, source + lines.join('\n'));

    expect(await run('up')).toMatchObject({ code: 0, stdout: expect.stringContaining('cman') });
    expect(await run('up --dry-run --detailed-exitcode')).toMatchObject({ code: 0 });
  },
);

/** Runs `lab up` on a terminal, and types each answer once its question is on the screen. */
function answerOnTerminal(cwd: string, answers: readonly (readonly [question: string, answer: string])[]) {
  const remaining = [...answers];
  return runOnTerminal(['up', '--host', 'simulated:dom0'], cwd, (screen, write) => {
    const [question, answer] = remaining[0] ?? [];
    if (question === undefined || !screen.includes(question)) return;
    remaining.shift();
    write(`${answer}\r`);
  });
}

test('on a terminal, lab asks before it puts guests on the LAN, saves the answers, and builds the lab', async () => {
  const { cwd, file } = await createXmDom0();

  const { code, screen } = await answerOnTerminal(cwd, [
    ['Continue?', 'y'],
    ['URL of the installation tree', 'http://server.example/rhel5'],
    ['URL of the kickstart file', 'http://server.example/guest.ks'],
  ]);

  expect(code, screen).toBe(0);
  expect(readFileSync(file, 'utf8')).toContain('subnet: 10.20.0.0/24');
  // Only the cookbook's lab saves --host, because it would otherwise be simulated.
  expect(readFileSync(file, 'utf8')).not.toMatch(/^host:/m);
});

test('on a terminal, the default answer keeps the guests off the LAN', async () => {
  const { cwd, file } = await createXmDom0();

  const { code, screen } = await answerOnTerminal(cwd, [['Continue?', '']]);

  expect(code, screen).toBe(2);
  expect(screen).toContain('subnet: 10.20.0.0/24');
  expect(existsSync(file)).toBe(false);
});

test('lab.yaml needs no toolstack to use a prebuilt image on an xm dom0', async () => {
  const { run, file } = await createXmDom0();
  const install = { copy: 'http://a.example/rhel5.img', sha256: 'a'.repeat(64) };
  writeFileSync(file, JSON.stringify({ guests: 2, network: { subnet: '10.20.0.0/24' }, image: { install } }));

  expect(await run('up --dry-run')).toMatchObject({ code: 0, stdout: expect.stringContaining('xm create') });
});

test('the hint keeps --adopt, and other commands need no install method', async () => {
  const { run } = await createXmDom0();

  expect((await run('up --adopt all')).stderr).toContain('then run: lab up --adopt all --host simulated:dom0\n');
  // The lab does not exist, which is no input error.
  expect(await run('status')).toMatchObject({ code: 1, stdout: expect.stringMatching(/molly .* absent/) as string });
  expect(await run('destroy --name lolcats --yes')).toMatchObject({ code: 0 });
});

test('--cookbook accepts --host and repeats it in hints', async () => {
  const { run } = await createXmDom0();

  expect((await run('up --cookbook')).stdout).toContain('lab status --cookbook --host simulated:dom0\n');
});

test.each(['up', 'up --cookbook --host ssh://root@dom0'])('lab %s detects xm over SSH', async (command) => {
  const { cwd, run } = createStubDom0();
  rmSync(join(cwd, 'bin/xl'));
  writeFileSync(join(cwd, 'bin/which'), '#!/bin/sh\necho /usr/sbin/xm\nexit 1\n', { mode: 0o755 });

  expect(await run(`${command} --dry-run`)).toMatchObject({ code: 2, stderr: expect.stringContaining('dom0 uses xm') });
});

test("--cookbook does not require a real dom0 to have the author's hostname", () => {
  const load = (host: string) => loadLabConfig({ cookbook: true, file: getCookbookFile(), host });

  expect(load('ssh://root@other').dom0Cluster).toEqual({ name: 'londesktop' });
  expect(load('simulated:dom0').source).toBe(readFileSync(getCookbookFile(), 'utf8'));
});

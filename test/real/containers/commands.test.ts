import { execa } from 'execa';
import { afterAll, assert, beforeAll, describe, expect, test } from 'vitest';
import { openLabContext } from '../../../src/labs/open.ts';
import { ShellHost } from '../../../src/hosts/shell-host.ts';
import { describeChannelConformance } from '../../hosts/conformance.ts';
import { createProject } from '../project.ts';
import type { LabContext } from '../../../src/labs/context.ts';
import { places } from '../../../src/places/index.ts';

/* How commands end in a sandbox and in its guest, first through `Host.run` and then through `lab up`. */

const project = createProject();
const labYaml = 'name: commands\nhypervisor: container\nguests: [molly]\ncluster: { stack: none }\n';
const writeLab = (setup: object) => project.write('lab.yaml', `${labYaml}setup: ${JSON.stringify(setup)}\n`);
let context: LabContext;

beforeAll(async () => {
  writeLab({});
  await project.lab('up');
  const env = { ...process.env, XDG_STATE_HOME: project.path('state') };
  context = await openLabContext({ file: project.path('lab.yaml'), env, places });
});
afterAll(async () => {
  await project.start('destroy', '--yes');
  await context.hosts.close();
});

for (const [name, description] of [
  ['host', 'a sandbox host'],
  ['molly', 'a container guest'],
] as const) {
  const open = () => {
    const host = context.hosts.host(name);
    assert(host instanceof ShellHost);
    return host.channel();
  };
  describeChannelConformance(description, open);
  describeChannelConformance(`${description}, in a pooled shell`, open, { leavesNoProcess: true });
}

/** Logs each run in /tmp/NAME, and hangs during the first. */
const hangOnce = (name: string) => `echo ran >> /tmp/${name}; [ $(wc -l < /tmp/${name}) -gt 1 ] || sleep 777; true`;
const countRuns = async (name: string) => (await project.inGuest('molly', `cat /tmp/${name}`)).split('\n').length;
const findHungProcess = () => project.inGuest('molly', `pgrep -fx 'sleep 777' || true`);

/** Starts `lab up` and waits until a command hangs. */
async function startHangingRun(setup: object) {
  writeLab(setup);
  const running = project.start('up');
  await expect.poll(findHungProcess, { timeout: 120_000 }).not.toBe('');
  return { running };
}

/** Waits until a running `lab` prints the text. */
const waitForOutput = (running: ReturnType<typeof project.start>, text: string) =>
  new Promise<void>((resolve) => running.all.on('data', (chunk) => String(chunk).includes(text) && resolve()));

/** Follows the hint that reruns an interrupted command. */
async function approveRerun(output: string): Promise<void> {
  const [, line] = /to run it again, run: (.*)/.exec(output) ?? [];
  expect(line, output).toBeDefined();
  expect(await project.runLine(line ?? '')).toMatchObject({ exitCode: 0 });
}

/** Builds a package whose maintainer script hangs once. */
async function buildHangingPackage(name: string, script: 'preinst' | 'postinst'): Promise<void> {
  const fields = [`Package: ${name}`, 'Version: 1', 'Architecture: all', 'Maintainer: Ada', 'Description: hangs'];
  project.write(`${name}/DEBIAN/control`, `${fields.join('\n')}\n`);
  project.write(`${name}/DEBIAN/${script}`, `#!/bin/sh\n${hangOnce(name)}\n`, 0o755);
  await execa('dpkg-deb', ['--build', project.path(name)]);
}

describe('a command in setup.run', () => {
  test.each([124, 127, 255])('that exits with %i runs once, and lab up shows that code', async (code) => {
    writeLab({ run: [`echo ran >> /tmp/exit-${code}; exit ${code}`] });

    const { exitCode, all } = await project.start('up');

    expect(all).toContain(`command failed on molly with exit code ${code}`);
    expect([exitCode, await countRuns(`exit-${code}`)]).toEqual([1, 1]);
  });

  test('ends on one SIGTERM, even under su, while its daemon stays; the next run asks, and resumes', async () => {
    const daemon = 'setsid sleep 888 > /dev/null 2>&1 &';
    const { running } = await startHangingRun({ run: [`${daemon} su nobody -s /bin/sh -c '${hangOnce('su')}'`] });

    running.kill('SIGTERM');

    expect(await running).toMatchObject({ exitCode: 130, all: expect.stringContaining('To resume:') });
    expect(await findHungProcess()).toBe('');
    expect(await project.inGuest('molly', `pgrep -fxc 'sleep 888'`)).toBe('1');
    await approveRerun((await project.start('up')).all);
    expect(await countRuns('su')).toBe(2);
  });

  test('is stopped and not repeated if its connection is cut', async () => {
    const { running } = await startHangingRun({ run: [hangOnce('cut')] });

    await project.inGuest('host', `pkill -KILL -x ssh`);

    const { exitCode, all } = await running;
    expect(all).toContain('command ended on molly with an unknown result (the connection was lost)');
    expect([exitCode, await countRuns('cut'), await findHungProcess()]).toEqual([1, 1, '']);
  });

  test('gets no second copy beside it after lab and its connection are gone, until the hint is followed', async () => {
    const { running } = await startHangingRun({ run: [hangOnce('orphan')] });
    running.kill('SIGKILL');
    await running;
    await project.inGuest('host', `pkill -KILL -x ssh`);

    const next = project.start('up');
    let output = '';
    next.all.on('data', (chunk) => (output += String(chunk)));

    const hintPattern = /still running on molly; .* to stop it, run: \S*lab (.* -TERM -\d+)/;
    await expect.poll(() => output, { timeout: 120_000 }).toMatch(hintPattern);
    expect(await countRuns('orphan')).toBe(1);
    await project.lab(...(hintPattern.exec(output)?.[1] ?? '').split(' '));
    await approveRerun((await next).all);
    expect(await countRuns('orphan')).toBe(2);
  });

  test('gets no second copy beside it after lab is killed', async () => {
    const { running } = await startHangingRun({ run: [hangOnce('killed')] });
    running.kill('SIGKILL');
    await running;

    const next = project.start('up');

    await Promise.race([waitForOutput(next, 'a command from an interrupted run is still running'), next]);
    expect(await countRuns('killed')).toBe(1);
    await project.inGuest('molly', `pkill -fx 'sleep 777'`);
    expect(await next).toMatchObject({ exitCode: 0 });
  });
});

test.each([
  ['setup.packages', 'preinst', { packages: ['./slow-preinst.deb'] }],
  [
    'setup.run',
    'postinst',
    { files: [{ from: 'slow-postinst.deb', to: '/root/slow.deb' }], run: ['apt-get install -y /root/slow.deb'] },
  ],
] as const)('Ctrl-C twice ends apt-get from %s in a %s, and the next run finishes it', async (key, script, setup) => {
  await buildHangingPackage(`slow-${script}`, script);
  const { running } = await startHangingRun(setup);

  running.kill('SIGINT');
  await waitForOutput(running, 'press Ctrl-C again');
  running.kill('SIGINT');

  expect(await running).toMatchObject({ exitCode: 130 });
  expect(await project.inGuest('molly', `pgrep -x 'apt-get|dpkg' || true`)).toBe('');
  expect(await findHungProcess()).toBe('');
  if (key === 'setup.run') await approveRerun((await project.start('up')).all);
  else await project.lab('up');
  expect(await project.inGuest('molly', `dpkg-query -W -f '\${Status}' slow-${script}`)).toBe('install ok installed');
});

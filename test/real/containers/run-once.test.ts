import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { hasExited } from '../../../src/hosts/programs.ts';
import type { Status } from '../../../src/index.ts';
import { createProject } from '../project.ts';

/* `cluster.bootstrap` and `setup.run` through kills, reboots and edits. test/steps/bootstrap.test.ts has the edits. */

const pollOptions = { timeout: 600_000, interval: 100 };

type Project = ReturnType<typeof createProject>;

/** Runs the command in the hint that contains these words. */
async function followHint({ runLine }: Project, output: string, words: string) {
  const [, line] = new RegExp(`${words}, run: (.*)`).exec(output) ?? [];
  expect(line, output).toBeDefined();
  return runLine(line ?? '');
}

function createLab() {
  const project = createProject();
  onTestFinished(async () => {
    await project.lab('destroy', '--yes');
  }, 600_000);
  const writeLab = (config: object) =>
    project.write(
      'lab.yaml',
      JSON.stringify({ name: 'once', hypervisor: 'container', guests: ['a1', 'a2'], ...config }),
    );
  const readLog = (guest = 'a1') => project.inGuest(guest, 'cat /shared/log').catch(() => '');
  /** Starts `lab up` with these keys, and waits until a command has written to the log. */
  async function startUp(config: object) {
    writeLab(config);
    const running = project.start('up');
    await expect.poll(() => readLog(), pollOptions).not.toBe('');
    return { running };
  }
  return { ...project, writeLab, readLog, startUp };
}

const waitForGate = 'until [ -e /shared/gate ]; do echo waiting; sleep 0.2; done';
const slowCommand = `echo start >> /shared/log; ${waitForGate}; echo end >> /shared/log`;

test.for([
  { key: 'cluster.bootstrap', config: { cluster: { bootstrap: [slowCommand] } } },
  { key: 'setup.run', config: { guests: { a1: { setup: { run: [slowCommand] } }, a2: {} } } },
])('a command in $key that outlives a killed lab is waited for, and does not run again', async ({ config, key }) => {
  const { lab, inGuest, readLog, startUp } = createLab();
  const { running } = await startUp(config);
  running.kill('SIGKILL');
  await running;
  expect(await lab('up', '--dry-run')).toContain(`wait for the ${key} command that an earlier run started`);
  await inGuest('a2', 'touch /shared/gate');

  await lab('up');

  expect(await readLog()).toBe('start\nend');
});

test('a command that was cancelled inside ssh gets no second copy, and the user decides what it has done', async () => {
  const project = createLab();
  const quiet = slowCommand.replace('echo waiting; ', '');
  const { running } = await project.startUp({ cluster: { bootstrap: [`ssh a2 '${quiet}'`] } });
  running.kill('SIGTERM');
  await running;

  const whileRunning = await project.start('up');
  await project.inGuest('a2', 'touch /shared/gate');
  await expect.poll(() => project.readLog(), pollOptions).toBe('start\nend');
  const afterwards = await project.start('up');

  expect(whileRunning).toMatchObject({ exitCode: 1, all: expect.stringContaining('is still running on a2') as string });
  expect(await followHint(project, afterwards.all, 'to mark it as done')).toMatchObject({ exitCode: 0 });
  expect(await project.readLog()).toBe('start\nend');
});

const survivingCommand = `trap 'echo cleaning up' TERM; sh -c '${slowCommand}'; true`;

test.for([
  { key: 'cluster.bootstrap', config: { cluster: { bootstrap: [survivingCommand] } } },
  { key: 'setup.run', config: { guests: { a1: { setup: { run: [`#!/bin/bash\n${survivingCommand}`] } }, a2: {} } } },
])('a cancelled command in $key does not count as done, even if it goes on to exit with 0', async ({ config }) => {
  const project = createLab();
  const { running } = await project.startUp(config);
  running.kill('SIGTERM');
  await running;
  await project.inGuest('a1', 'touch /shared/gate');

  const { exitCode, all } = await project.start('up');

  expect(exitCode, all).toBe(1);
  expect(await followHint(project, all, 'to run it again')).toMatchObject({ exitCode: 0 });
  expect(await project.readLog()).toBe('start\nstart\nend');
});

const dummy = '<primitive id="job" class="ocf" provider="pacemaker" type="Dummy"/>';

test.for([
  {
    name: 'Pacemaker',
    cluster: { resources: 'resources.xml' },
    messages: ['cluster.bootstrap has not finished', 'resources.xml has not been applied'],
  },
  {
    name: 'a service that is already running',
    cluster: { stack: 'none', units: ['ssh'], health: 'health.sh' },
    messages: ['cluster.bootstrap has not finished'],
  },
])('with $name, no command calls the lab healthy until it is completely built', async ({ cluster, messages }) => {
  const project = createLab();
  project.write('resources.xml', `<configuration><resources>${dummy}</resources></configuration>`);
  project.write('health.sh', '#!/bin/sh\necho a1\n');
  project.writeLab({ cluster: { ...cluster, bootstrap: ['test -e /root/gate'] } });
  const readStatus = async () => JSON.parse(await project.lab('status', '--json')) as Status;

  expect(await project.start('up')).toMatchObject({ exitCode: 1 });

  expect(await readStatus()).toMatchObject({ healthy: false, problems: messages.map((message) => ({ message })) });
  expect(await project.start('doctor')).toMatchObject({ exitCode: 1 });
  const waited = await project.start('wait', '--within', '10s');
  expect(waited.exitCode, waited.all).toBe(1);
  await project.inGuest('a1', 'touch /root/gate');
  expect(await followHint(project, waited.all, 'to finish building the lab')).toMatchObject({ exitCode: 0 });
  expect(await readStatus()).toMatchObject({ healthy: true });
});

test('renaming all nodes does not run the bootstrap over the shared data', async () => {
  const project = createLab();
  const cluster = { bootstrap: ['echo empty > /shared/log'] };
  project.writeLab({ cluster });
  await project.lab('up');
  await project.inGuest('a1', 'echo precious >> /shared/log');
  await project.lab('down');
  project.writeLab({ cluster, guests: ['db1', 'db2'] });

  const { all } = await project.start('up', '--yes');

  expect(await followHint(project, all, 'to keep the data and skip the commands')).toMatchObject({ exitCode: 0 });
  expect(await project.readLog('db1')).toBe('empty\nprecious');
});

describe('in one lab', () => {
  const project = createProject();
  const readLog = () => project.inGuest('a1', 'cat /root/log');
  const readBootId = () => project.inGuest('a1', 'cat /proc/sys/kernel/random/boot_id');
  const writeCommands = (...run: readonly string[]) => {
    const setup = { packages: ['sudo'], files: [{ from: 'restart', to: '/usr/local/bin/restart' }], run };
    const config = { name: 'once', hypervisor: 'container', guests: { a1: { setup } }, cluster: { stack: 'none' } };
    project.write('lab.yaml', JSON.stringify(config));
  };
  /** Sets up `init-db; TEXT`, and then a command that logs whether it runs in a later boot. */
  async function prepare(text: string) {
    await project.inGuest('a1', ': > /root/log; touch /run/old-boot');
    const next = `ls /run/old-boot && echo same boot >> /root/log || echo new boot >> /root/log # ${text}`;
    writeCommands(`echo init-db >> /root/log; ${text}`, next);
  }
  beforeAll(async () => {
    project.write('restart', '#!/bin/sh\nexec /sbin/reboot\n', 0o755);
    writeCommands();
    await project.lab('up');
  }, 1_800_000);
  afterAll(() => project.lab('destroy', '--yes'));

  test.for([
    'reboot',
    '/sbin/reboot',
    'sudo reboot',
    'systemctl reboot',
    'shutdown -r now',
    'restart',
    'nohup reboot > /dev/null 2>&1 &',
    "nohup sh -c 'sleep 1; shutdown -r now' > /dev/null 2>&1 &",
    'if [ -e /run/old-boot ]; then reboot; fi',
  ])('lab up waits for the reboot in `%s`, and continues without a question', async (text) => {
    const bootId = await readBootId();
    await prepare(text);

    await project.lab('up');

    expect(await readLog()).toBe('init-db\nnew boot');
    expect(await readBootId()).not.toBe(bootId);
  });

  test.for(['if [ -e /run/reboot-required ]; then reboot; fi', 'echo "; reboot"'])(
    'lab up does not wait for a reboot after `%s`',
    async (text) => {
      await prepare(text);

      await project.lab('up');

      expect(await readLog()).toBe('init-db\nsame boot');
    },
  );

  test.for([
    ['sudo reboot; sleep 600', 'new boot'],
    ['/sbin/reboot; false', 'new boot'],
    ['reboot -f; sleep 600', 'new boot'],
    ['kill -KILL $$', 'same boot'],
  ] as const)('`%s` is cut short, and does not run again unasked', async ([text, next]) => {
    await prepare(text);

    const [first, second] = [await project.start('up'), await project.start('up')];

    expect([first.exitCode, second.exitCode], first.all).toEqual([1, 1]);
    expect(second.all).toContain('lab cannot tell whether it did its work');
    expect(await followHint(project, first.all, 'to mark it as done')).toMatchObject({ exitCode: 0 });
    expect(await readLog()).toBe(`init-db\n${next}`);
  });

  test('a container that has lost its files does not run its commands again unasked', async () => {
    await prepare('true');
    await project.lab('up');
    await project.inGuest('host', 'virsh -c qemu:///system destroy a1 && rm -rf /guests/a1/changes');

    const { exitCode, all } = await project.start('up');

    expect(exitCode, all).not.toBe(0);
    expect(all).toContain("a1's files (/guests/a1/changes is missing");
    await project.lab('up', '--yes');
    expect(await readLog()).toBe('init-db\nnew boot');
  });

  test('after a power-off, lab up stops, and the next one continues', async () => {
    await prepare('poweroff');

    const { all } = await project.start('up');

    expect(await followHint(project, all, 'to boot it and continue')).toMatchObject({ exitCode: 0 });
    expect(await readLog()).toBe('init-db\nnew boot');
  });
});

test('a command in setup.run outlives the login session that its reboot ends, and logind may delay that', async () => {
  const { lab, writeLab, readLog } = createLab();
  const enablePam = 'echo UsePAM yes > /etc/ssh/sshd_config.d/00-pam.conf && systemctl restart ssh';
  const writeSetup = (...commands: readonly string[]) =>
    writeLab({ guests: { a1: { setup: { packages: ['libpam-systemd'], run: [enablePam, ...commands] } }, a2: {} } });
  writeSetup();
  await lab('up');
  const waitForSessionStop = "until systemctl list-units --state=deactivating | grep 'session-.*scope'; do :; done";
  writeSetup(`reboot; ${waitForSessionStop}; echo before >> /shared/log`, 'echo after >> /shared/log');

  await lab('up');

  expect(await readLog()).toBe('before\nafter');

  const inhibit =
    'systemd-run systemd-inhibit --what shutdown --mode delay sleep 600; ' +
    'until ls /run/systemd/inhibit/*; do sleep 0.1; done';
  writeSetup(`${inhibit}; touch /run/old-boot; reboot`, 'ls /run/old-boot || echo delayed >> /shared/log');

  await lab('up');

  expect(await readLog()).toBe('before\nafter\ndelayed');
});

describe.for(['SIGKILL', 'SIGTERM'] as const)('the postgresql template, after %s', (signal) => {
  const project = createProject();
  afterAll(() => project.lab('destroy', '--yes'));

  test('in each of its bootstrap commands, becomes healthy with only the commands that lab prints', async () => {
    await project.lab('init', '--template', 'postgresql');
    // Each command starts a server, which is the untidiest point to stop at. Hold it there until lab has exited.
    const gates: string[] = [];
    const source = readFileSync(project.path('lab.yaml'), 'utf8').replace(
      /^( +).*bootstrap\.log.*\n/gm,
      (line, indent) => {
        const gate = `/tmp/gate-${gates.length}`;
        gates.push(gate);
        return `${line}${String(indent)}touch ${gate}.reached; until [ -e ${gate}.open ]; do sleep 0.1; done\n`;
      },
    );
    project.write('lab.yaml', source);
    expect(gates).toHaveLength(2);

    for (const gate of gates) {
      const running = project.start('up');
      const isOver = () => project.inGuest('db1', `ls ${gate}.reached`).then(Boolean, () => hasExited(running));
      await expect.poll(isOver, pollOptions).toBe(true);
      const wasRunning = running.kill(signal);
      expect(wasRunning, (await running).all).toBe(true);
      await project.inGuest('db1', `touch ${gate}.open`);
      // SIGTERM cancels the command, which then runs again only on request. The hint's `lab up` comes next.
      const { all: plan } = await project.start('up', '--dry-run');
      if (plan.includes('to run it again'))
        await followHint(project, plan.replaceAll(' && lab up', ''), 'to run it again');
    }
    const { exitCode, all } = await project.start('up');

    expect(exitCode, all).toBe(0);
    expect(
      await project.inGuest('client', `psql -h 192.168.77.100 -U app shop -qAtc 'select count(*) from orders'`),
    ).toBe('0');
  });
});

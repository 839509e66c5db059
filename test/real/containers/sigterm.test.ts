import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/*
 * One SIGTERM must end a test command that would otherwise wait for minutes, and leave a way back to a healthy lab.
 * test/cli/interrupt-handler.test.ts covers the 30 s limit.
 */

const project = createProject();

/** The service does not finish starting while /control/hold exists. Being mounted, the file survives a restore. */
const unit = `[Service]
ExecStartPre=sh -c 'while [ -e /control/hold ]; do sleep 0.2; done'
ExecStart=sleep infinity
TimeoutStartSec=infinity
`;

const web = `<configuration><resources><primitive id="web" class="systemd" type="web"><operations>
<op id="web-start" name="start" interval="0" timeout="600s"/>
<op id="web-monitor" name="monitor" interval="10s"/></operations></primitive></resources></configuration>`;

beforeAll(async () => {
  project.write('web.xml', web);
  project.write('web.service', unit);
  project.write('control/README', 'The tests create the file "hold" here.\n');
  project.write(
    'lab.yaml',
    `name: sigterm
hypervisor: container
guests: [molly, frederick]
mounts: [{ from: control, to: /control }]
setup: { files: [{ from: web.service, to: /etc/systemd/system/web.service }] }
cluster: { resources: web.xml }
`,
  );
  await project.lab('up');
});
afterAll(() => project.start('destroy', '--yes'));

const readPowerState = (guest: string) => project.inGuest('host', `virsh -c qemu:///system domstate ${guest}`);

test('a fence test that is waiting for a silent fence device stops, and lab up recovers the guest', async () => {
  await project.lab('fault', 'silent-fencing');
  const running = project.start('fence-test', '--crash', 'molly', '--by', 'pause', '--yes');
  await expect.poll(() => readPowerState('molly'), { timeout: 120_000 }).toContain('paused');

  running.kill('SIGTERM');

  const { exitCode, all } = await running;
  expect(all).toContain('a guest may have left the cluster; to make it rejoin, run:');
  expect(all).not.toContain('exiting before all work has stopped');
  expect(exitCode).toBe(130);
  await project.lab('up', '--yes');
  await project.lab('wait', 'web');
});

test('a fence test refuses to panic a container instead of waiting for it', async () => {
  const { exitCode, all } = await project.start('fence-test', '--crash', 'molly', '--yes');

  expect(all).toContain('cannot trigger a kernel panic in a container');
  expect(exitCode).toBe(2);
});

test('a check keeps out other commands, and its restore is outstanding once it is killed', async () => {
  await project.inGuest('molly', 'echo mine > /shared/notes');
  const running = project.start('check', '--only', 'power', '--jobs', '1');
  await expect.poll(() => project.lab('fault'), { timeout: 300_000, interval: 500 }).toMatch(/power (molly|frederick)/);
  // Otherwise the check could finish before the other commands have started.
  running.kill('SIGSTOP');
  for (const { exitCode, all } of await Promise.all([project.start('up'), project.start('fault', 'end')]))
    expect({ exitCode, all }).toEqual({ exitCode: 4, all: expect.stringContaining('lab check by') });

  running.kill('SIGKILL');
  await running;

  await expect.poll(async () => (await project.start('status')).exitCode, { timeout: 60_000 }).toBe(1);
  const { exitCode, all } = await project.start('up');
  expect({ exitCode, all }).toEqual({ exitCode: 1, all: expect.stringContaining('a restore is outstanding') });
  expect((await project.start('check')).exitCode).toBe(3);
  await project.inGuest('molly', 'echo damaged > /shared/notes');
  const [, snapshot = ''] = /lab snapshot restore (\S+)/.exec(all) ?? [];
  await project.lab('snapshot', 'restore', snapshot, '--yes');
  await project.lab('status');
  expect(await project.inGuest('molly', 'cat /shared/notes')).toBe('mine');
  await project.lab('snapshot', 'delete', snapshot);
});

test('a check whose restore cannot finish in time prints the command that finishes it', async () => {
  const running = project.start('check', '--only', 'power', '--jobs', '1');
  await expect.poll(() => project.lab('snapshot', 'list'), { timeout: 300_000, interval: 500 }).toContain('check-');
  project.write('control/hold', '');
  // The containers' processes are visible on their host. The service is held once the failover has begun.
  const findHeldService = () => project.inGuest('host', `pgrep -f '[/]control/hold' || true`);
  await expect.poll(findHeldService, { timeout: 300_000, interval: 500 }).not.toBe('');

  running.kill('SIGTERM');

  const { exitCode, all } = await running;
  expect(exitCode, all).toBe(130);
  const [, hint = ''] = /to restore it, run: \S*lab (snapshot restore .*)/.exec(all) ?? [];
  expect(hint, all).not.toBe('');
  rmSync(project.path('control/hold'));
  await project.lab(...hint.split(' '));
  await project.lab('wait', 'web');
});

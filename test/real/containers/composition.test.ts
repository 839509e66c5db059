import { appendFileSync, cpSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { spawnLab } from '../lab.ts';
import { RealLab } from '../real-lab.ts';

/* Commands that once failed after another command or an edit. The tests share one lab, and each builds on the last. */

const lab = new RealLab('compose', 'hypervisor: container\nguests: 2\ncluster: { resources: resources.xml }\n');
const path = (name: string) => join(lab.directory, name);
const edit = (name: string, from: RegExp, to: string) =>
  writeFileSync(path(name), readFileSync(path(name), 'utf8').replace(from, to));

async function setGuestCount(count: number): Promise<void> {
  edit('lab.yaml', /^guests: .*/m, `guests: ${count}`);
  await lab.mustRun('up', '--yes');
}

async function expectRestoreRefused(name: string, hint: string): Promise<void> {
  for (const option of ['--dry-run', '--yes']) {
    const { exitCode, all } = await lab.run('snapshot', 'restore', name, option);
    expect(all).toContain(hint);
    expect(exitCode).toBe(1);
  }
}

beforeAll(async () => {
  cpSync('test/sequences/project', lab.directory, { recursive: true });
  edit('resources.xml', /192\.168\.77\.100/, '192.168.77.13');
  await lab.mustRun('up');
  await lab.mustRun('snapshot', 'save', 'two');
});
afterAll(() => spawnLab(['destroy', '--name', 'compose', '--yes']).ended);

test('the plan for adding a guest takes at most 80 lines', async () => {
  edit('lab.yaml', /^guests: .*/m, 'guests: 3');

  const plan = await lab.mustRun('up', '--dry-run');

  expect(plan.split('\n').length, plan).toBeLessThanOrEqual(80);
});

test('a new guest does not get the address of a virtual IP', async () => {
  await setGuestCount(3);

  expect(await lab.sh('node3', 'hostname -I')).toMatch(/^192\.168\.77\.14\b/);
});

test('a snapshot of fewer guests is refused, with the guest to remove', async () => {
  await lab.sh('node3', 'touch /root/saved');
  await lab.mustRun('snapshot', 'save', 'three');

  await expectRestoreRefused('two', 'edit lab.yaml (remove guests.node3)');
});

test('after a guest is removed, snapshots, lab test and lab check still work', async () => {
  await setGuestCount(2);

  await lab.mustRun('snapshot', 'restore', 'two', '--yes');
  await lab.mustRun('snapshot', 'save', 'shrunk');
  await lab.mustRun('test', '--yes');
  await lab.mustRun('check', '--only', 'standby');
  expect(await lab.sh('host', 'systemctl list-units --all --no-legend "container@node3*"')).toBe('');
});

test('a snapshot of more guests is refused until they are added again', async () => {
  await expectRestoreRefused('three', 'edit lab.yaml (add guests.node3)');

  await setGuestCount(3);
  await lab.mustRun('snapshot', 'restore', 'three', '--yes');

  expect(await lab.sh('node3', 'ls /root')).toContain('saved');
});

test('a snapshot can be saved while a guest is off', async () => {
  await lab.sh('node3', 'systemctl stop pacemaker corosync');
  await lab.mustRun('fault', 'power', 'node3');

  await lab.mustRun('snapshot', 'save', 'off');

  expect(await lab.mustRun('status')).not.toContain('suspended');
  await lab.mustRun('up');
});

test('the hint for a guest with a new SSH host key works', async () => {
  await lab.sh('node2', 'rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh');

  const { printed } = await lab.upWithHints();

  expect(printed).toMatch(/node2: its SSH host key has changed[^]*Hint: .*lab down && lab up/);
  expect(await lab.sh('node2', 'uname -n')).toBe('node2');
});

test('status, ssh and logs work while lab.yaml has a typo', async () => {
  appendFileSync(path('lab.yaml'), 'setup: { pakages: [] }\n');

  for (const command of ['status', 'ssh node1 -- true', 'logs node1']) {
    const { exitCode, all } = await lab.run(...command.split(' '));
    expect(all).toMatch(/using the last applied configuration of compose[^]*pakages/);
    expect(exitCode).toBe(0);
  }
});

test('status and down work by name after the project is deleted', async () => {
  renameSync(lab.directory, `${lab.directory}.moved`);

  for (const command of ['status', 'down']) {
    const { code, stderr } = await spawnLab([command, '--name', 'compose']).ended;
    expect(stderr).toMatch(/using the last applied configuration .*lab\.yaml does not exist/);
    expect(code).toBe(0);
  }
});

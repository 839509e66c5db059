import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { stopGuestsChapter } from '../../recipes/runs/down.ts';
import { selectChaptersById } from '../../recipes/runs/up.ts';
import { findUnreachableGuests } from '../../src/api/down.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import type { Lab } from '../../src/config/lab.ts';
import type { Host, HostPool } from '../../src/model/host.ts';
import * as redHat from './red-hat/world.ts';
import { runTestChapters } from './run-chapters.ts';
import { lab as pacemakerLab, createRunningLab, type TestWorld } from './world.ts';
import type { LabContext } from '../../src/labs/context.ts';

/* `lab down` must work even if it cannot log in to a guest. */

const findUnreachable = (hosts: Pick<HostPool, 'host' | 'forget'>, lab: Lab, timeoutScale = 1) =>
  findUnreachableGuests({ lab, hosts, timeoutScale: async () => timeoutScale } as LabContext);

/** Runs `lab down`. @returns the ids of the steps that changed something */
async function labDown({ hosts }: Pick<TestWorld, 'hosts'>, lab: Lab) {
  const { steps, failed } = await runTestChapters(hosts, [stopGuestsChapter(lab, await findUnreachable(hosts, lab))]);
  expect(failed).toEqual([]);
  return steps.filter(({ verdict }) => verdict === 'change').map(({ id }) => id);
}

type World = Pick<TestWorld, 'at' | 'sh'>;
const overwriteFile =
  (path: string, text = 'other\n') =>
  async (world: World) =>
    writeFileSync(world.at('molly', path), text);

const oldRule = 'SUBSYSTEM=="net", ATTR{address}=="00:16:3e:00:00:01", NAME="eth0"\n';

test.each([
  ['a different SSH host key', overwriteFile('/etc/ssh/ssh_host_rsa_key')],
  ['lost lab’s SSH key', overwriteFile('/root/.ssh/authorized_keys')],
  ['no IP address', overwriteFile('/etc/sysconfig/network-scripts/ifcfg-eth0')],
  ['a udev rule for a different NIC', overwriteFile('/etc/udev/rules.d/70-persistent-net.rules', oldRule)],
])('xm and cman: `lab down && lab up` repairs a guest that has %s', async (_, damage) => {
  const [world, lab] = [await redHat.createRunningRedHatLab(), redHat.getCookbookLab()];
  await damage(world);

  const changed = await labDown(world, lab);
  const { stdout: domains } = await world.sh('dom0', 'xm list');
  const booted = await runTestChapters(world.hosts, selectChaptersById(buildRecipeChapters(lab), ['5', '6']), {
    approveOverwrite: async () => true,
  });

  expect(changed).toEqual(expect.arrayContaining(['down.without-login-molly', 'down.cman-frederick']));
  expect(domains).not.toMatch(/molly|frederick/);
  expect(booted.failed).toEqual([]);
});

test.each([
  ['has lost lab’s SSH key', overwriteFile('/root/.ssh/authorized_keys')],
  ['is paused', (world: World) => world.sh('dom0', 'virsh suspend molly')],
])('libvirt and Pacemaker: a guest that %s is off afterwards', async (_, damage) => {
  const world = await createRunningLab();
  await damage(world);

  await labDown(world, pacemakerLab);

  expect((await world.sh('dom0', 'virsh list')).stdout).not.toMatch(/molly|frederick/);
});

test('a manually created cluster is stopped before its guests', async () => {
  const world = await createRunningLab();

  const changed = await labDown(
    world,
    parseLab(`${pacemakerLab.source}\ncluster: {stack: none}\nstorage: none`, 'lab.yaml'),
  );

  expect(changed.indexOf('down.pacemaker-molly')).toBeGreaterThanOrEqual(0);
  expect(changed.indexOf('down.corosync-frederick')).toBeLessThan(changed.indexOf('down.stop-molly'));
});

test('a guest that never responds counts as unreachable', async () => {
  const { hosts } = await createRunningLab();
  const frozen = { stat: () => new Promise<never>(() => {}) } as unknown as Host;
  const host: HostPool['host'] = (name) => (name === 'molly' ? frozen : hosts.host(name));

  expect(await findUnreachable({ host, forget: async () => {} }, pacemakerLab, 0.1)).toContain('molly');
});

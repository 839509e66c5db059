import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { boxPaths } from '../../../src/sandbox/box/paths.ts';
import { thisMachine } from '../../../src/sandbox/machines.ts';
import { clusterOfMachines, directory, type Ended, environment, expectDone, lab, summary, told } from '../lab.ts';
import { isFullSoak } from '../../soak.ts';

// Two hosts that are a cluster, with one guest on each. The guests are a cluster too.
const file = join(directory, 'host-cluster.yaml');
writeFileSync(
  file,
  'name: hostcluster\nhypervisor: kvm\nhost: sandbox\nhostCluster: pacemaker\nguests: [molly, frederick]\n' +
    clusterOfMachines,
);

const run = async (...args: readonly string[]): Promise<Ended> => {
  const ended = await lab([...args, '--file', file]);
  expectDone(ended);
  return ended;
};
const places = async (): Promise<readonly string[]> =>
  (JSON.parse((await run('status', '--json')).stdout) as { guests: { host: string }[] }).guests.map(
    (guest) => guest.host,
  );
const nothingToDo = async () =>
  expect(summary(await run('up', '--json'))).toMatchObject({ changed: 0, later: 0, failed: 0 });

describe.runIf(isFullSoak)('two hosts that are a cluster', () => {
  afterAll(async () => {
    await lab(['sandbox', 'destroy', '--yes', '--file', file]);
  });

  it('come up with a cluster of guests on them, and a second lab up changes nothing', async () => {
    told('up with hostCluster', await run('up', '--yes', '--hosts', '2'));
    expect(await places()).toEqual(['host1', 'host2']);
    await nothingToDo();
  });

  it('start the guest of a host that loses its power elsewhere, and lab up brings it back', async () => {
    const { state } = boxPaths('hostcluster', thisMachine(environment));
    const onFirst = async () => (await lab(['sandbox', 'ssh', '--file', file, '--', 'virsh list --name'])).stdout;

    await execa('sh', ['-c', 'kill -KILL "$(pgrep -P "$(cat "$0")" -x systemd)"', join(state, 'host2/pid')]);

    await expect.poll(onFirst, { timeout: 600_000, interval: 2000 }).toContain('frederick');
    await run('up', '--yes');
    expect(await places()).toEqual(['host1', 'host2']);
  });

  // A trial needs a cluster on the guests.
  it.each([
    ['--split-hosts', 'frederick', 'host1'],
    ['--host host1', 'molly', 'host2'],
  ])(
    'start the guest of a lost host elsewhere, and lab up brings it back: fence-test %s',
    async (options, guest, host) => {
      const trial = await run('fence-test', '--yes', ...options.split(' '));
      told(`fence-test ${options}`, trial);
      expect(trial.stdout).toMatch(new RegExp(`the domain of ${guest} is \\d+ on ${host} now`));
      expect(await places()).toEqual(['host1', 'host2']);
      await nothingToDo();
    },
  );

  it('lab down --host frees a host without stopping its guests, and lab up brings them back', async () => {
    const boot = async () =>
      (await lab(['ssh', 'frederick', '--file', file, '--', 'cat', '/proc/sys/kernel/random/boot_id'])).stdout;
    const before = await boot();
    await run('down', '--host', 'host2');
    expect(await places()).toEqual(['host1', 'host1']);
    await run('up', '--yes');
    expect(await places()).toEqual(['host1', 'host2']);
    expect(await boot()).toBe(before);
  });
});

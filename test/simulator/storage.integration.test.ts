import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Host } from '../../src/model/host.ts';
import type { Step, Task } from '../../src/model/step.ts';
import type { SharedStorage } from '../../src/config/lab.ts';
import { verifySharedStorage } from '../../src/drivers/clusters/gfs2.ts';
import { clusterChapter } from '../../recipes/pacemaker/9-cluster.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { createResizableLab } from './resizable-lab.ts';
import { createTestWorld, lab, createRunningLab, getWorldReaders, type TestWorld, withQuorumDisk } from './world.ts';

test('a storage test fails if its files cannot be removed, and the next one removes them', async () => {
  const { hosts, sh } = await createRunningLab();
  const verification = verifySharedStorage(lab, lab.storage as SharedStorage);
  const createReadOnlyHost = (name: string) => {
    const host = hosts.host(name);
    const run: Host['run'] = async (argv) => ({
      argv,
      ending: 'exited',
      code: 1,
      stdout: '',
      stderr: 'Read-only file system',
    });
    return { name, run, readFile: host.readFile.bind(host), writeFile: host.writeFile.bind(host) } as Host;
  };
  const readers = getWorldReaders(hosts, 'molly');
  await expect(verification.run(createReadOnlyHost, readers)).rejects.toThrow(
    /command failed on molly with exit code 1: rm -f .*\n.*Read-only file system/,
  );
  expect((await sh('molly', 'ls -A /shared')).stdout).toBe('.cluster-lab-frederick\n.cluster-lab-molly\n');
  expect(await verification.run((name) => hosts.host(name), readers)).toMatchObject({ passed: true });
  expect((await sh('molly', 'ls -A /shared')).stdout).toBe('');
});

test('a disk with existing data is never formatted', { timeout: 60_000 }, async () => {
  const world = await createTestWorld();
  await world.sh('dom0', 'mkdir -p /guests');
  await world.sh('dom0', 'dd if=/dev/null of=/guests/shared.dsk bs=1 count=0 seek=41943040');
  await world.sh('dom0', 'apt-get install --yes e2fsprogs attr');
  expect(await world.sh('dom0', 'mke2fs -q -F -t ext4 /guests/shared.dsk')).toMatchObject({ code: 0 });
  await world.sh('dom0', 'setfattr -n user.cluster-lab -v /guests/shared.dsk:lolcats /guests/shared.dsk');
  const { summary, failed } = await world.up();
  expect(summary.failed).toBe(1);
  expect(failed[0]).toMatchObject({ id: '10.file-system' });
  expect(failed[0]?.failure?.message).toBe('/dev/xvdc already contains data of type ext4');
  expect((await world.sh('molly', 'blkid -p -o export /dev/xvdc')).stdout).toContain('TYPE=ext4\n');
});

test('another cluster’s GFS2 filesystem is refused', async () => {
  const world = await createRunningLab();
  const path = world.at('', 'state.json');
  writeFileSync(path, readFileSync(path, 'utf8').replaceAll('"lolcats:shared"', '"catlols:shared"'));
  const { failed } = await world.up();
  expect(failed[0]?.failure?.message).toContain('its lock table is catlols:shared, not lolcats:shared');
  expect(failed[0]?.failure?.hint).toContain('tunegfs2 -o locktable=lolcats:shared /dev/xvdc');
});

test('the lock manager does not start without fencing, and the disk is released', async () => {
  const world = await createRunningLab();
  const disableFencingXml =
    '<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="cib-bootstrap-options-stonith-enabled" ' +
    'name="stonith-enabled" value="false"/></cluster_property_set></crm_config>';
  expect(
    (await world.sh('molly', 'cibadmin --modify --allow-create -o crm_config --xml-pipe', disableFencingXml)).code,
  ).toBe(0);
  expect((await world.sh('molly', 'ls /shared')).code).not.toBe(0);
  // lab up re-enables fencing.
  expect((await world.up()).summary).toMatchObject({ failed: 0, later: 0 });
  expect((await world.sh('molly', 'ls /shared')).code).toBe(0);
});

test('a guest whose journal does not fit is refused before any change', { timeout: 120_000 }, async () => {
  const { up, text } = await createResizableLab('pacemaker', '60M');
  expect((await up('a', 'b')).failed).toEqual([]);
  const refused = await up('a', 'b', 'c');
  expect(refused.failed).toHaveLength(1);
  expect(refused.failed[0]).toContain('an extra GFS2 journal needs 32 MiB, but /shared has only 20 MiB free');
  expect(refused.changes).toEqual([]);
  expect(text('dom0', 'var/lib/cluster-lab/lolcats/domains/c')).toBeUndefined();
  expect((await up('a', 'b')).summary).toMatchObject({ changed: 0, failed: 0, later: 0 });
});

const quorumDiskLab = withQuorumDisk(lab);

/** Installs sbd in a running lab that did not use it. The package enables sbd but configures no disk. */
async function createLabWithSbd(): Promise<TestWorld> {
  const world = await createRunningLab();
  expect((await world.sh('molly', 'apt-get install --yes sbd')).code).toBe(0);
  return world;
}

const steps = () => clusterChapter([], filterLabToNodes(quorumDiskLab)).steps as readonly Step<Task>[];
const planStep = async ({ hosts }: TestWorld, id: string) => {
  const step = steps().find((candidate) => candidate.id === id) as Step<Task>;
  return step.plan(getWorldReaders(hosts, step.on));
};

test('a guest without sbd is detected', async () => {
  await expect(planStep(await createRunningLab(), '9.quorum-disk')).rejects.toThrow('sbd is not installed on molly');
});

test('a blank disk is initialised, the lab’s own disk is adopted, and nothing else is touched', async () => {
  const world = await createLabWithSbd();
  const { sh } = world;
  const createArgv = 'sbd -d /dev/xvdb -1 30 -4 60 create'.split(' ');
  expect(await planStep(world, '9.quorum-disk')).toMatchObject([{ argv: createArgv }]);

  expect((await sh('molly', createArgv.join(' '))).code).toBe(0);
  expect(await planStep(world, '9.quorum-disk')).toEqual([]);

  await sh('molly', 'sbd -d /dev/xvdb create');
  await expect(planStep(world, '9.quorum-disk')).rejects.toThrow(
    'quorum disk /dev/xvdb has timeouts of 5 s (watchdog) and 10 s (msgwait), ' +
      'but a token timeout of 21000 ms requires 30 s and 60 s',
  );

  // A wiped disk can be initialised again.
  await sh('dom0', 'dd if=/dev/zero of=/guests/quorum.dsk bs=1M count=10');
  expect(await planStep(world, '9.quorum-disk')).toHaveLength(1);
});

test.each([
  [
    'dd if=/dev/urandom of=/guests/quorum.dsk bs=1M count=10',
    '/dev/xvdb is not blank and has no quorum disk signature: ',
  ],
  ['mke2fs -q -F -t ext4 /guests/quorum.dsk', '/dev/xvdb already contains data of type ext4'],
])('a quorum disk is refused after %s', async (line, expectedMessage) => {
  const world = await createLabWithSbd();
  await world.sh('dom0', 'apt-get install --yes e2fsprogs');
  expect((await world.sh('dom0', line)).code).toBe(0);
  await expect(planStep(world, '9.quorum-disk')).rejects.toThrow(expectedMessage);
});

test('another cluster’s disk is refused', async () => {
  const world = await createLabWithSbd();
  await world.sh('molly', 'sbd -d /dev/xvdb -1 30 -4 60 create');
  await world.sh('molly', 'sbd -d /dev/xvdb allocate felix');
  await expect(planStep(world, '9.quorum-disk')).rejects.toThrow(
    "/dev/xvdb is another cluster's quorum disk: it has slots for felix",
  );
});

test(
  'lab up with a quorum disk is idempotent, and sbd stops and starts with corosync',
  { timeout: 60_000 },
  async () => {
    const world = await createTestWorld(quorumDiskLab);
    const first = await world.up();
    expect(first.failed).toEqual([]);
    const { sh } = world;
    expect((await sh('molly', 'sbd -d /dev/xvdb dump')).stdout).toContain('Timeout (msgwait)  : 60\n');
    expect((await sh('frederick', 'sbd -d /dev/xvdb list')).stdout).toMatch(/^0\t\w+\tclear\t\n1\t\w+\tclear\t\n$/);
    expect((await world.up()).summary).toMatchObject({ changed: 0, later: 0, failed: 0 });

    expect(await sh('molly', 'systemctl stop sbd')).toMatchObject({ code: 4 });
    expect((await sh('molly', 'systemctl stop corosync')).code).toBe(0);
    expect((await sh('molly', 'systemctl is-active sbd')).stdout).toBe('inactive\n');
    expect((await sh('molly', 'systemctl start corosync')).code).toBe(0);
    expect((await sh('molly', 'systemctl is-active sbd')).stdout).toBe('active\n');
  },
);

import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Disk } from '../../../src/config/lab.ts';
import { $ } from '../../../src/model/change.ts';
import type { SeedOptions } from '../../../src/places/simulator/index.ts';
import { ensureCmanConfigReloaded } from '../../../src/drivers/clusters/cman/configuration.ts';
import { ensureQdiskInitialised, waitForQdiskVote } from '../../../src/drivers/clusters/cman/quorum-disk.ts';
import { getWorldReaders, withQuorumDisk } from '../world.ts';
import {
  sleepBriefly,
  getCookbookLab,
  renderXmDomainFile,
  createRunningGuests,
  renderGuestClusterConf,
  dom0ClusterConf,
  type TestWorld,
} from './world.ts';

const confPath = 'etc/cluster/cluster.conf';

function configure({ at }: TestWorld, text: string, ...hostNames: readonly string[]): void {
  for (const name of hostNames) writeFileSync(at(name, confPath), text);
}

const renderJoinDelay = (seconds: number) => `<fence_daemon post_join_delay="${seconds}"/>`;

/** Creates a single-node cluster on dom0 and a cluster of both guests. */
async function createClusters(kind: string): Promise<TestWorld> {
  const world = await createRunningGuests(kind);
  configure(world, dom0ClusterConf, 'dom0');
  configure(world, renderGuestClusterConf(41, undefined, renderJoinDelay(60)), 'molly', 'frederick');
  for (const name of ['dom0', 'molly', 'frederick'])
    expect(await world.sh(name, 'service cman start')).toMatchObject({ code: 0 });
  await sleepBriefly(1);
  return world;
}

test.each([
  ['rhel5', 'ccs_tool update /etc/cluster/cluster.conf', 0],
  ['rhel6', 'cman_tool version -r 42 -S -Dwarn', 1],
])('%s: a running cluster loads a new configuration only through %s', async (kind, command, code) => {
  const world = await createClusters(kind);
  const { sh, at } = world;
  expect(await sh('molly', command)).toMatchObject({ code: 1 });
  for (const name of ['molly', 'frederick']) writeFileSync(at(name, confPath), renderGuestClusterConf(42));
  expect(await ensureCmanConfigReloaded().plan(getWorldReaders(world.hosts, 'molly'))).toMatchObject([
    { argv: command.split(' ') },
  ]);
  // cman 2 exits with 0 and does nothing.
  expect(await sh('molly', 'cman_tool version -r 42')).toMatchObject({ code });
  expect((await sh('molly', 'cman_tool status')).stdout).toContain('Config Version: 41\n');
  expect(await sh('molly', command)).toMatchObject({ code: 0 });
  expect((await sh('frederick', 'cman_tool status')).stdout).toContain('Config Version: 42\n');
  expect((await sh('frederick', 'cman_tool nodes')).stdout).toMatch(/M .* molly\n/);
});

const quorumDiskLab = withQuorumDisk(getCookbookLab());

const planQuorumDisk = ({ hosts }: TestWorld) =>
  ensureQdiskInitialised(
    'molly',
    quorumDiskLab,
    quorumDiskLab.cluster.tieBreaker as Disk,
    $`mkqdisk -c /dev/xvdb -l lolcats`,
  ).plan(getWorldReaders(hosts, 'molly'));

/** Creates two manually built guests that share a blank disk. */
async function createGuestsWithDisk(seed: SeedOptions = {}): Promise<TestWorld> {
  const world = await createRunningGuests('rhel5', seed);
  const { sh, hosts } = world;
  await sh('dom0', 'dd if=/dev/null of=/guests/quorum.dsk bs=1 count=0 seek=10485760');
  for (const { name, uuid, mac } of quorumDiskLab.guests) {
    const text = renderXmDomainFile(name, uuid, mac, ', "tap:aio:/guests/quorum.dsk,xvdb,w!"');
    await hosts.host('dom0').writeFile(`/etc/xen/${name}`, Buffer.from(text), 0o644);
    await sh('dom0', `xm destroy ${name}`);
    expect(await sh('dom0', `xm create /etc/xen/${name}`)).toMatchObject({ code: 0 });
  }
  await sleepBriefly(3);
  return world;
}

test('“Good thinking.” does not indicate a quorum disk, despite exit code 0', async () => {
  const world = await createGuestsWithDisk();
  const mkqdiskArgv = ['mkqdisk', '-c', '/dev/xvdb', '-l', 'lolcats'];
  for (const input of ['', 'n\n', 'Y\n', 'yes'.toUpperCase()])
    expect(await world.sh('molly', mkqdiskArgv.join(' '), input)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/proceed \[N\/y\] \? Good thinking\.\n$/),
    });
  const [change] = await planQuorumDisk(world);
  expect(change).toMatchObject({ argv: mkqdiskArgv, input: 'y\n' });
  expect((await world.sh('molly', mkqdiskArgv.join(' '), 'y\n')).stdout).toContain('status block for node 16...');
  expect(await planQuorumDisk(world)).toEqual([]);
  // As the real mkqdisk writes it on x86.
  expect((await world.sh('molly', 'od -A n -t x1 -j 0 -N 4 /dev/xvdb')).stdout).toBe(' 1e bb de 00\n');
});

test('a partly initialised quorum disk is completed; another label or other data is refused', async () => {
  const world = await createGuestsWithDisk();
  const simulateKill = () => {
    throw new Error('killed');
  };
  const mkqdiskArgv = ['mkqdisk', '-c', '/dev/xvdb', '-l', 'lolcats'] as const;
  const killed = world.hosts.host('molly').run(mkqdiskArgv, { input: 'y', midway: simulateKill });
  await expect(killed).rejects.toThrow('killed');
  expect((await world.sh('molly', 'mkqdisk -L')).stdout).toContain('Label:                lolcats\n');
  expect(await planQuorumDisk(world)).toMatchObject([{ argv: mkqdiskArgv }]);

  await world.sh('molly', 'mkqdisk -c /dev/xvdb -l catlols', 'y\n');
  await expect(planQuorumDisk(world)).rejects.toThrow('its label is catlols, not lolcats');

  await world.sh('dom0', 'dd if=/dev/urandom of=/guests/quorum.dsk bs=1M count=10');
  await expect(planQuorumDisk(world)).rejects.toThrow('/dev/xvdb is not blank and has no quorum disk signature: ');
});

test.each(['old', 'new'] as const)('the quorum disk’s vote is detected with %s versions of cman', async (fenceXvmd) => {
  const world = await createGuestsWithDisk({ fenceXvmd });
  const guests = ['molly', 'frederick'];
  const quorumd = '<cman expected_votes="3"/><quorumd interval="1" tko="10" votes="1" label="lolcats"/>';
  for (const name of guests)
    writeFileSync(world.at(name, confPath), renderGuestClusterConf(41, quorumd, renderJoinDelay(60)));
  await world.sh('molly', 'mkqdisk -c /dev/xvdb -l lolcats', 'y\n');
  await Promise.all(guests.map((name) => world.sh(name, 'service cman start')));
  const vote = waitForQdiskVote('molly', quorumDiskLab);
  const planVote = () => vote.plan(getWorldReaders(world.hosts, 'molly'));
  expect(await planVote()).toMatchObject([{ message: 'wait: the quorum disk has 0 votes instead of 1' }]);
  for (const name of guests) expect(await world.sh(name, 'service qdiskd start')).toMatchObject({ code: 0 });
  await sleepBriefly(3);
  expect((await world.sh('molly', 'cman_tool status')).stdout.includes('Quorum device votes')).toBe(
    fenceXvmd === 'new',
  );
  expect(await planVote()).toEqual([]);
});

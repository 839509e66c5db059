import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildRecipeChapters } from '../../../../recipes/index.ts';
import { destroyChapter } from '../../../../recipes/runs/destroy.ts';
import { stopGuestsChapter } from '../../../../recipes/runs/down.ts';
import type { Guest } from '../../../../src/config/lab.ts';
import { getHostPaths } from '../../../../src/config/paths.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { describeChange } from '../../../../src/model/change.ts';
import { setPackageStates } from '../../../../src/places/simulator/packages.ts';
import { rebootDom0 } from '../../../../src/places/simulator/power.ts';
import { FileTree } from '../../../../src/places/simulator/file-tree.ts';
import { type TestRunResult, runTestChapters, snapshotDom0Files } from '../../../simulator/run-chapters.ts';
import {
  createTestWorld,
  lab,
  createRunningLab,
  createPreparedWorld,
  startWithXl,
  type TestWorld,
} from '../../../simulator/world.ts';

/* Runs lab on a simulated dom0 that also hosts unmanaged domains. */

const molly = lab.guests[0] as Guest;
const bridge = `/sys/class/net/${lab.network.bridge}`;

function writeDom0File({ at }: TestWorld, path: string, text: string): void {
  mkdirSync(dirname(at('dom0', path)), { recursive: true });
  writeFileSync(at('dom0', path), text);
}

const prepareStoppedLab = () =>
  createPreparedWorld('the lab of the tests, down', lab, async ({ up, hosts }) => {
    await up();
    await runTestChapters(hosts, [stopGuestsChapter(lab)]);
  });

const formatPlan = ({ steps }: TestRunResult) => steps.flatMap(({ changes }) => changes.map(describeChange)).join('\n');
const dryRun = ({ hosts }: TestWorld, desired = lab) =>
  runTestChapters(hosts, buildRecipeChapters(desired), { dry: true });
const otherMac = '00:16:3e:77:00:02';
const renderRescueConfig = (lines: string) => `name = 'rescue'\nmemory = 128\n${lines}\n`;

/** Every way lab can detect that another domain is using a disk. */
const diskConflicts: readonly [string, (world: TestWorld) => unknown][] = [
  ['is running', (world) => startWithXl(world, { name: 'rescue', mac: otherMac, disk: molly.disk })],
  [
    'has a .cfg file',
    (world) => writeDom0File(world, '/etc/xen/rescue.cfg', renderRescueConfig(`disk = ['file:${molly.disk},xvda,w']`)),
  ],
  [
    'has a .conf file',
    (world) => writeDom0File(world, '/etc/xen/rescue.conf', renderRescueConfig(`disk = ['file:${molly.disk},xvda,w']`)),
  ],
  [
    'uses the shared disk',
    (world) =>
      writeDom0File(
        world,
        '/etc/xen/rescue.cfg',
        renderRescueConfig('disk = ["vdev=xvdb, target=/guests/shared.dsk"]'),
      ),
  ],
  [
    'is symlinked from auto/ and refers to the disk through a symlink',
    (world) => {
      writeDom0File(world, '/srv/rescue.cfg', renderRescueConfig("disk = [\n  '/srv/link,raw,xvda,rw',\n]"));
      symlinkSync(molly.disk, world.at('dom0', '/srv/link'));
      mkdirSync(world.at('dom0', '/etc/xen/auto'));
      symlinkSync('/srv/rescue.cfg', world.at('dom0', '/etc/xen/auto/rescue'));
    },
  ],
  [
    'is defined in libvirt',
    (world) => {
      const devices = `<devices><disk><source file='${molly.disk}'/></disk></devices>`;
      writeDom0File(
        world,
        '/etc/libvirt/libxl/rescue.xml',
        `<domain type='xen'><name>rescue</name>${devices}</domain>`,
      );
    },
  ],
];

describe.each(diskConflicts)('an unmanaged domain that %s', (_, createConflict) => {
  test.each([
    ['lab up', buildRecipeChapters(lab)],
    ['lab up --only 6', buildRecipeChapters(lab).filter(({ id }) => id === '6')],
    ['lab destroy', [destroyChapter(lab)]],
  ])('%s reports it and changes nothing', async (_, chapters) => {
    const world = await prepareStoppedLab();
    await createConflict(world);
    await world.sh('dom0', 'rm /var/lib/cluster-lab/lolcats/known_hosts');
    const before = snapshotDom0Files(world.at('dom0', ''));

    const { failed } = await runTestChapters(world.hosts, chapters);

    expect(failed[0]).toMatch(/disk \/guests\/\S+ is used by domain rescue .*, which is not part of this lab/);
    expect(snapshotDom0Files(world.at('dom0', ''))).toEqual(before);
    expect((await world.sh('dom0', 'xl list')).stdout).not.toContain('molly');
  });
});

test('lab destroy --name does not claim a domain just because it has the lab’s name', async () => {
  const world = await prepareStoppedLab();
  await startWithXl(world, { name: lab.name, mac: otherMac, disk: molly.disk });

  const { failed } = await runTestChapters(world.hosts, [destroyChapter({ ...lab, adopt: [lab.name] })]);

  expect(failed[0]).toContain(`disk ${molly.disk} is used by`);
});

test.each([
  ['is running', createRunningLab],
  ['is off', prepareStoppedLab],
])(
  'lab destroy keeps the disk of a guest that %s if its domain config file is now unmanaged',
  async (_, createWorld) => {
    const world = await createWorld();
    writeDom0File(
      world,
      molly.domainFile,
      `name = "molly"\nuuid = "${molly.uuid}"\ndisk = [ "file:${molly.disk},xvda,w" ]\n`,
    );

    const { failed } = await runTestChapters(world.hosts, [destroyChapter(lab)]);

    expect(failed[0]).toMatch(/disk \S+ is used by domain molly .*, which is not part of this lab/);
    expect(existsSync(world.at('dom0', molly.disk))).toBe(true);
  },
);

test('lab destroy powers off a guest whose domain config file is missing', async () => {
  const world = await createRunningLab();
  await world.sh('dom0', `rm ${molly.domainFile}`);

  const destroyed = await runTestChapters(world.hosts, [destroyChapter(lab)]);

  expect(destroyed.failed).toEqual([]);
  expect(formatPlan(destroyed)).toContain('xl destroy molly');
});

test('lab up --only 5 does not write to a disk that another domain is using', async () => {
  const world = await prepareStoppedLab();
  await startWithXl(world, { name: 'rescue', mac: otherMac, disk: molly.disk });
  await world.sh('dom0', 'rm /var/lib/cluster-lab/lolcats/known_hosts');

  expect((await world.up('5')).failed[0]?.failure?.message).toContain('domain rescue (running under xl)');
});

test.each([
  ['name = "molly"', 'the same name as a guest'],
  [renderRescueConfig(`uuid = "${molly.uuid.toUpperCase()}"`), 'the same UUID as molly'],
  [renderRescueConfig(`vif = [ 'bridge=xenbr0, mac=${molly.mac.toUpperCase()}' ]`), 'the same MAC address as molly'],
])('takes nothing that belongs to a stopped domain: %j', async (text, detail) => {
  const world = await createTestWorld();
  writeDom0File(world, '/etc/xen/other.cfg', text);

  expect((await dryRun(world)).failed[0]).toMatch(new RegExp(`in /etc/xen/other.cfg, .* has ${detail}`));
});

test('a symlink in auto/ to a guest’s config file is not a separate domain', async () => {
  const world = await createRunningLab();
  mkdirSync(world.at('dom0', '/etc/xen/auto'));
  symlinkSync(molly.domainFile, world.at('dom0', '/etc/xen/auto/molly'));

  expect((await dryRun(world)).failed).toEqual([]);
});

test('--adopt stops a running xl domain after confirmation and boots it in its unit', async () => {
  const world = await prepareStoppedLab();
  await world.sh('dom0', `rm ${molly.domainFile}`);
  await world.sh('dom0', `ip link set dev ${lab.network.bridge} up`);
  await startWithXl(world, { name: 'molly', mac: otherMac, disk: molly.disk });
  const destructiveChanges: string[] = [];
  const approveDestructive = async (changes: readonly string[]) => void destructiveChanges.push(...changes);

  const refused = await runTestChapters(world.hosts, buildRecipeChapters(lab));
  const adopted = await runTestChapters(world.hosts, buildRecipeChapters({ ...lab, adopt: ['molly'] }), {
    approveDestructive,
  });

  expect(refused.failed[0]).toContain('domain molly (running under xl), which is not part of this lab');
  expect(adopted.failed).toEqual([]);
  expect(destructiveChanges.join()).toContain('the running state of molly');
  expect((await world.sh('dom0', 'systemctl is-active lab-guest-molly')).code).toBe(0);
});

const renderMailConfig = (disk: string) => `name = 'molly'\nmemory = 128\ndisk = [ 'file:${disk},xvda,w' ]\n`;

test.each<[string, string, (world: TestWorld) => unknown]>([
  [
    'is running from a different disk',
    'disk',
    (world) => startWithXl(world, { name: 'molly', mac: otherMac, disk: '/guests/default.img' }),
  ],
  [
    'has a different disk in its config file',
    'disk',
    (world) => writeDom0File(world, '/etc/xen/molly.cfg', renderMailConfig('/srv/mail.img')),
  ],
  [
    'has a different disk in the guest’s config file',
    'disk',
    (world) => writeDom0File(world, molly.domainFile, renderMailConfig('/srv/mail.img')),
  ],
  [
    'has the right disk in a different config file',
    'config file',
    (world) => writeDom0File(world, '/etc/xen/molly.cfg', renderMailConfig(molly.disk)),
  ],
])('--adopt rejects a domain that %s and changes nothing', async (_, detail, createConflict) => {
  const world = await prepareStoppedLab();
  await world.sh('dom0', `rm ${molly.domainFile}`);
  await createConflict(world);
  const before = snapshotDom0Files(world.at('dom0', ''));

  const { failed } = await runTestChapters(world.hosts, buildRecipeChapters({ ...lab, adopt: ['molly'] }));

  expect(failed[0]).toContain(`cannot be adopted because its ${detail} is not /`);
  expect(snapshotDom0Files(world.at('dom0', ''))).toEqual(before);
});

test('an adoption plan includes starting the guest', async () => {
  const world = await prepareStoppedLab();
  await world.sh('dom0', `rm ${molly.domainFile}`);
  await startWithXl(world, { name: 'molly', mac: otherMac, disk: molly.disk });

  const plan = formatPlan(await dryRun(world, { ...lab, adopt: ['molly'] }));

  expect(plan).toMatch(/xl shutdown molly[^]*systemctl start lab-guest-molly/);
});

test('a domain config file relies neither on xl.conf for its NIC nor on pygrub for its disk', async () => {
  const text = readFileSync((await createRunningLab()).at('dom0', molly.domainFile), 'utf8');

  expect(text).toContain(`bridge=${lab.network.bridge},script=vif-bridge,backend=0`);
  expect(text).toContain('kernel = "/guests/default.img.kernel"');
  expect(text).not.toContain('pygrub');
});

test('a half-built lab whose image has no copy of its kernel still boots', async () => {
  const world = await createTestWorld();
  await world.up('0', '1', '2', '3');
  await world.sh('dom0', 'rm /etc/xen/Default /guests/default.img.kernel');

  expect((await world.up()).failed).toEqual([]);
});

test('rejects an xl.conf that makes xl hide other domains’ disks', async () => {
  const world = await createTestWorld();
  writeDom0File(world, '/etc/xen/xl.conf', '#output_format="json"\noutput_format="sxp"\n');

  expect((await dryRun(world)).failed[0]).toContain('xl.conf on dom0 sets output_format="sxp"');
});

test('reports all missing packages at once and changes nothing', async () => {
  const world = await createTestWorld();
  writeDom0File(world, '/var/lib/dpkg/status', '');
  const installed = ['systemd-sysv', 'xen-system-amd64', 'e2fsprogs', 'iproute2', 'iputils-ping', 'openssh-client'];
  setPackageStates(new FileTree(world.at('dom0', ''), () => 0), installed, 'installed');
  const before = snapshotDom0Files(world.at('dom0', ''));

  const { failed } = await world.up();

  expect(failed[0]?.failure?.hint).toMatch(/apt-get install attr mmdebstrap procps python3 qemu-system-xen$/);
  expect(snapshotDom0Files(world.at('dom0', ''))).toEqual(before);
});

describe('memory', () => {
  async function createWorldWithFaults(faults: object) {
    const world = await createTestWorld();
    writeFileSync(world.at('', 'trouble.json'), JSON.stringify(faults));
    return world;
  }

  test('accepts a ballooning dom0 and shows in the plan how much it shrinks', async () => {
    const world = await createWorldWithFaults({ memory: 120 });

    expect(formatPlan(await dryRun(world))).toContain("dom0's memory will be reduced by 904 MiB");
    expect((await world.up()).failed).toEqual([]);
  });

  test('rejects guests that would starve dom0', async () => {
    const largeLab = parseLab('guests: {molly: {memory: 2G}, frederick: {}}', 'lab.yaml');

    const { failed } = await dryRun(await createWorldWithFaults({ memory: 120 }), largeLab);

    expect(failed[0]).toContain('shrinking dom0 can safely free only another 2088 MiB');
  });

  test('a dom0 with dom0_mem releases no memory', async () => {
    const { failed } = await dryRun(await createWorldWithFaults({ memory: 120, fixedDom0: true }));

    expect(failed[0]).toMatch(/dom0 has only 120 MiB free$/);
  });
});

describe('the bridge', () => {
  test('is private by default, and lab destroy leaves dom0 as it was', async () => {
    const world = await createTestWorld();
    const before = snapshotDom0Files(world.at('dom0', ''));

    expect(formatPlan(await dryRun(world))).toContain(`ip link add name ${lab.network.bridge}`);
    expect((await world.up()).failed).toEqual([]);
    expect((await runTestChapters(world.hosts, [destroyChapter(lab)])).failed).toEqual([]);

    const { '/run/cluster-lab': _, ...after } = snapshotDom0Files(world.at('dom0', ''));
    expect(after).toEqual(before);
  });

  test('is never modified if specified in lab.yaml', async () => {
    const bridgedLab = parseLab(`${lab.source}\nnetwork: {bridge: xenbr0}`, 'lab.yaml');

    expect(formatPlan(await dryRun(await createTestWorld(bridgedLab), bridgedLab))).not.toMatch(/^ip /m);
  });

  test('produces no virsh hint if it is missing or an Open vSwitch bridge', async () => {
    const bridgedLab = parseLab(`${lab.source}\nnetwork: {bridge: xenbr0}`, 'lab.yaml');
    const world = await createTestWorld(bridgedLab);
    await world.sh('dom0', 'rm -r /sys/class/net/xenbr0/bridge');

    const { steps } = await dryRun(world, bridgedLab);

    expect(steps.find(({ failure }) => failure)?.failure?.hint).toMatch(/^Open vSwitch is not supported; .*: lab up$/);
  });

  test('is rejected if dom0 is using its subnet', async () => {
    const world = await createTestWorld();
    writeDom0File(world, '/etc/network/interfaces', 'iface eth0 inet static\n    address 192.168.0.7/16\n');

    const { steps, failed } = await dryRun(world);

    expect(failed[0]).toContain('subnet 192.168.77.0/24 is already in use on dom0 (interface eth0)');
    expect(steps.find(({ failure }) => failure)?.failure?.hint).toContain('172.29.77.0/24');
  });

  test('is rejected if lab did not create it', async () => {
    const world = await createTestWorld();
    await world.sh('dom0', `ip link add name ${lab.network.bridge} address 02:00:00:00:00:01 type bridge`);

    expect((await dryRun(world)).failed[0]).toContain('already exists and was not created by lab');
  });

  test('is kept while another lab is using it', async () => {
    const world = await createRunningLab();
    writeDom0File(world, `/var/lib/cluster-lab/dogs/bridge-${lab.network.bridge}`, '');

    expect((await runTestChapters(world.hosts, [destroyChapter(lab)])).failed).toEqual([]);

    expect(existsSync(world.at('dom0', bridge))).toBe(true);
  });
});

describe('after a dom0 reboot', () => {
  const { loginKey: key, knownHosts } = getHostPaths(lab);
  const reboot = ({ directory }: TestWorld) =>
    rebootDom0({ directory, guests: lab.guests, login: { key, knownHosts } });

  test('lab up brings the bridge, the daemon and the cluster back', async () => {
    const world = await createRunningLab();
    reboot(world);
    expect(existsSync(world.at('dom0', bridge))).toBe(false);

    expect((await world.up()).failed).toEqual([]);

    expect((await world.sh('molly', 'fence_xvm -o status -H frederick')).stdout).toBe('Status: ON\n');
  });

  test('a guest saved by xendomains is not started, even by the fence daemon', async () => {
    const world = await createRunningLab();
    reboot(world);
    writeDom0File(world, '/var/lib/xen/save/molly', 'memory');

    const { failed } = await world.up();

    expect(failed[0]?.failure?.hint).toContain('dom0# rm /var/lib/xen/save/molly');
    expect((await world.sh('dom0', 'systemctl start lab-guest-molly')).code).toBe(1);
  });
});

test('guests can use logical volumes, and only a shared volume needs QEMU', async () => {
  const text = `hypervisor: xen
guests: { molly: { disk: { device: /dev/vg0/molly } }, frederick: { disk: { device: /dev/vg0/frederick } } }
disks: { shared: { device: /dev/vg0/shared } }`;
  const lvmLab = parseLab(text, 'lab.yaml');

  const { steps } = await dryRun(await createTestWorld(lvmLab), lvmLab);

  const [written] = steps.filter(({ id }) => id === '4.domain-file-molly').flatMap(({ changes }) => changes);
  expect(written?.is === 'file' && Buffer.from(written.after).toString()).toMatch(
    /backendtype=phy,target=\/dev\/vg0\/molly", ".*backendtype=qdisk,target=\/dev\/vg0\/shared"/,
  );
});

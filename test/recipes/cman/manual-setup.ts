import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect } from 'vitest';
import type { ProgramCall } from '../../../src/places/simulator/call.ts';
import { runProgram } from '../../../src/places/simulator/programs.ts';
import { listRunningGuests } from '../../../src/places/simulator/guests.ts';
import { WorldStore } from '../../../src/places/simulator/world-store.ts';
import {
  getCookbookLab,
  renderXmDomainFile,
  renderGuestClusterConf,
  dom0ClusterConf,
  type TestWorld,
} from '../../simulator/red-hat/world.ts';

/* Somebody types the cookbook on a simulated dom0. No file of lab exists, so they use the consoles of the guests. */

export const cookbookGuestNames = ['molly', 'frederick'] as const;
const uuids = { molly: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2', frederick: 'ef84f5cf-8589-41f6-8728-ac5170c42cbc' };
const macs = { molly: '00:16:3e:00:cf:fe', frederick: '00:16:3e:00:cf:ff' };
/** lab.yaml gives frederick a different address. */
const addresses = { molly: '10.20.0.11', frederick: '10.20.0.52' };

/** Saves a file, as an editor does. */
export function saveSimulatedFile(
  { at }: TestWorld,
  machine: string,
  path: string,
  text: string | Buffer,
  mode = 0o644,
): void {
  mkdirSync(dirname(at(machine, path)), { recursive: true });
  writeFileSync(at(machine, path), text, { mode });
}

/** Runs commands on dom0 or a guest's console. Each must succeed. */
export function runManualCommands({ directory }: TestWorld, name: string, ...lines: readonly string[]): void {
  const worlds = new WorldStore({
    directory,
    guests: getCookbookLab().guests,
    login: { key: '', knownHosts: '' },
    bootTime: 40,
  });
  for (const line of lines) {
    const result = worlds.change((world) => {
      const machine = [world.dom0, ...listRunningGuests(world)].find((one) => one.name === name);
      if (!machine) throw new Error(`${name} does not run`);
      const call: Omit<ProgramCall, 'program' | 'args'> = { world, machine, input: Buffer.alloc(0), midway: () => {} };
      const ran = runProgram(call, line.split(' '));
      world.save();
      return ran;
    });
    expect(result, `${name}# ${line}`).toMatchObject({ code: 0 });
  }
}

const waitUntilGone = ({ sh }: TestWorld, domain: string) =>
  expect.poll(async () => (await sh('dom0', 'xm list')).stdout, { interval: 10 }).not.toContain(domain);

/** Only the first MiB of zeros takes space here. */
const zeros = (path: string, mebibytes: number) => [
  `dd if=/dev/zero of=${path} bs=1M count=1`,
  `dd if=/dev/null of=${path} bs=1M count=0 seek=${mebibytes}`,
];

function editDomainFiles(world: TestWorld): void {
  const shared = ', "tap:aio:/guests/quorum.dsk,xvdb,w!", "tap:aio:/guests/shared.dsk,xvdc,w!"';
  for (const name of cookbookGuestNames)
    saveSimulatedFile(world, 'dom0', `/etc/xen/${name}`, renderXmDomainFile(name, uuids[name], macs[name], shared));
}

/** udev named the clone's NIC eth1, so the user configures that interface. */
async function bootOneAtATime(world: TestWorld): Promise<void> {
  for (const name of cookbookGuestNames) {
    runManualCommands(world, 'dom0', `xm create /etc/xen/${name}`);
    const nic = `HWADDR=${macs[name].toUpperCase()}\nIPADDR=${addresses[name]}\nNETMASK=255.255.255.0\nONBOOT=yes\n`;
    for (const device of ['eth0', 'eth1'])
      saveSimulatedFile(world, name, `/etc/sysconfig/network-scripts/ifcfg-${device}`, `DEVICE=${device}\n${nic}`);
    saveSimulatedFile(world, name, '/etc/sysconfig/network', `NETWORKING=yes\nHOSTNAME=${name}\n`);
    saveSimulatedFile(
      world,
      name,
      '/etc/hosts',
      cookbookGuestNames.map((one) => `${addresses[one]} ${one}\n`).join(''),
    );
    saveSimulatedFile(world, name, '/root/.ssh/authorized_keys', 'ssh-rsa AAAAlon lon@ayanami\n', 0o600);
    saveSimulatedFile(world, name, '/etc/ssh/ssh_host_rsa_key', `the secret of ${name}\n`, 0o600);
    runManualCommands(world, 'dom0', `xm shutdown ${name}`);
    await waitUntilGone(world, name);
  }
}

/** The cookbook specifies neither the filesystem name nor its mount point. Both differ from lab.yaml. */
function mountGfs(world: TestWorld): void {
  for (const name of cookbookGuestNames) {
    saveSimulatedFile(world, name, '/etc/fstab', 'LABEL=/ / ext3 defaults 1 1\n/dev/xvdc /mnt/gfs gfs2 defaults 0 0\n');
    runManualCommands(world, name, 'mkdir -p /mnt/gfs', 'service gfs2 start');
  }
  runManualCommands(world, 'molly', 'dd if=/dev/urandom of=/mnt/gfs/thesis bs=100 count=1');
}

const onGuests = (world: TestWorld, ...lines: readonly string[]) =>
  cookbookGuestNames.forEach((name) => runManualCommands(world, name, ...lines));
const installer = `virt-install --paravirt --name Default --ram 256 --file /guests/default.img --bridge xenbr0 \
--mac 00:16:3e:00:cf:fd --nographics --noautoconsole --location http://ayanami.example/rhel5/os`;

/** The cookbook's steps, in order. */
export const cookbookSteps = {
  'the cluster of one': (world) => saveSimulatedFile(world, 'dom0', '/etc/cluster/cluster.conf', dom0ClusterConf),
  'the key': (world) =>
    runManualCommands(world, 'dom0', 'dd if=/dev/urandom of=/etc/cluster/fence_xvm.key bs=4k count=1'),
  'machines 1, the image': (world) =>
    runManualCommands(world, 'dom0', 'mkdir /guests', ...zeros('/guests/default.img', 10_240)),
  'machines 2, the shared images': (world) =>
    runManualCommands(world, 'dom0', ...zeros('/guests/quorum.dsk', 10), ...zeros('/guests/shared.dsk', 10_240)),
  'machines 3, the installation': (world) => {
    runManualCommands(world, 'dom0', installer);
    return waitUntilGone(world, 'Default');
  },
  'machines 4, the copies': (world) => {
    for (const name of cookbookGuestNames)
      runManualCommands(
        world,
        'dom0',
        `cp /guests/default.img /guests/${name}.img`,
        `cp /etc/xen/Default /etc/xen/${name}`,
      );
  },
  'machines 5, the domain files': editDomainFiles,
  'machines 6, one at a time': bootOneAtATime,
  'machines 6, both run': (world) =>
    runManualCommands(world, 'dom0', ...cookbookGuestNames.map((name) => `xm create /etc/xen/${name}`)),
  'cluster 1, off at boot': (world) => onGuests(world, 'chkconfig cman off', 'chkconfig rgmanager off'),
  'cluster 2, cluster.conf': (world) => {
    const withAlias = renderGuestClusterConf().replace('<cluster ', '<cluster alias="lolcats" ');
    for (const name of cookbookGuestNames) saveSimulatedFile(world, name, '/etc/cluster/cluster.conf', withAlias);
  },
  'cluster 3, the key': (world) => {
    const key = '/etc/cluster/fence_xvm.key';
    for (const name of cookbookGuestNames) saveSimulatedFile(world, name, key, readFileSync(world.at('dom0', key)));
  },
  'cluster 4, fence_xvmd in the foreground': async (world) => {
    runManualCommands(world, 'dom0', 'service cman start', 'killall fence_xvmd');
    const line = "nohup script -qfc 'fence_xvmd -fdddd' /root/terminal > /dev/null 2>&1 < /dev/null &";
    expect(await world.hosts.host('dom0').run(['sh', '-c', line])).toMatchObject({ code: 0 });
  },
  'cluster 5, fence_xvmd in the background': (world) =>
    runManualCommands(world, 'dom0', 'killall fence_xvmd', 'fence_xvmd'),
  'cluster 6, the cluster runs': (world) => {
    onGuests(world, 'service cman start');
    onGuests(world, 'service rgmanager start');
  },
  'a GFS': (world) => runManualCommands(world, 'molly', 'mkfs.gfs2 -O -p lock_dlm -t lolcats:gfs1 -j 2 /dev/xvdc'),
  'the GFS is mounted': mountGfs,
} satisfies Record<string, (world: TestWorld) => unknown>;

export type CookbookStep = keyof typeof cookbookSteps;

/** Follows the cookbook manually, up to and including the step `last`. */
export async function followCookbookUpTo(world: TestWorld, last: CookbookStep): Promise<void> {
  for (const [name, typeStep] of Object.entries(cookbookSteps)) {
    await typeStep(world);
    if (name === last) return;
  }
}

import { rmSync } from 'node:fs';
import { hash } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { buildRecipeChapters } from '../../../recipes/index.ts';
import { Journal } from '../../../src/engine/journal.ts';
import { executeRun } from '../../../src/engine/scheduler.ts';
import { type SeedOptions, SimulatedHosts, seedSimulatedHost } from '../../../src/places/simulator/index.ts';
import { runChkconfig } from '../../../src/places/simulator/red-hat/chkconfig.ts';
import { memoize } from '../../../src/util/memoize.ts';
import { FileTree } from '../../../src/places/simulator/file-tree.ts';
import type { EngineEvent, StepEvent, SummaryEvent } from '../../../src/model/event.ts';
import type { Argv } from '../../../src/model/host.ts';
import type { Lab } from '../../../src/config/lab.ts';
import { getHostPaths } from '../../../src/config/paths.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { copyFixture } from '../../shared-fixtures.ts';
import { runToExit } from '../../../src/util/run-or-throw.ts';

const parseLabCached = memoize((text) => parseLab(text, 'the lab of the tests'));

/**
 * Returns the cookbook's lab.
 * @param location - determines which base image the simulated installer creates
 */
export function getCookbookLab(location = 'http://ayanami.example/rhel5/os'): Lab {
  return parseLabCached(
    `name: lolcats
toolstack: xm
guests:
  molly: { memory: 256M, nodeId: 2, uuid: 8d1a8210-69de-4c55-8cf8-deb2356fc7b2 }
  frederick: { memory: 256M, nodeId: 1 }
image: { path: /guests/default.img, size: 2G, install: { virtInstall: { location: ${location} } } }
disks: { quorum: { size: 10M, target: xvdb }, shared: { size: 300M, target: xvdc } }
network: { bridge: xenbr0, subnet: 10.20.0.0/24, mac: '00:16:3e:00:cf:fd' }
cluster: { stack: cman, token: 21000, configVersion: 41, services: { test: { autostart: false } } }
dom0Cluster: { name: londesktop, node: ayanami }
`,
  );
}

export interface TestWorld {
  readonly directory: string;
  readonly hosts: SimulatedHosts;
  /** Returns the local path of a file on a simulated host. */
  readonly at: (host: string, path: string) => string;
  /** Runs a command line on a simulated host. Single quotes group words. */
  readonly sh: (
    host: string,
    line: string,
    input?: string,
  ) => Promise<{ code: number; stdout: string; stderr: string }>;
  up(): Promise<{ summary: SummaryEvent; failed: readonly StepEvent[] }>;
}

/** Splits a command line at spaces, except inside single quotes. */
export const splitWords = (line: string) => (line.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''));

export function openWorld(directory: string, bootTime = 40, lab = getCookbookLab()): TestWorld {
  const { loginKey: key, knownHosts } = getHostPaths(lab);
  const hosts = new SimulatedHosts({ directory, guests: lab.guests, login: { key, knownHosts }, bootTime });
  return {
    directory,
    hosts,
    at: (host, path) => join(directory, host, path),
    async sh(host, line, input) {
      const options = input === undefined ? {} : { input };
      const { code, stdout, stderr } = await runToExit(hosts.host(host), splitWords(line) as [string] & Argv, options);
      return { code, stdout, stderr };
    },
    async up() {
      const failed: StepEvent[] = [];
      const emit = (event: EngineEvent) => {
        if (event.event === 'step' && event.verdict === 'failed') failed.push(event);
      };
      const journal = new Journal(join(directory, 'journal.jsonl'));
      const timeoutScale = async () => 1;
      const options = {
        lab: lab.name,
        where: 'simulated',
        chapters: buildRecipeChapters(lab),
        hosts,
        journal,
        evidenceStore: journal,
      };
      return { summary: await executeRun({ ...options, emit, timeoutScale, pause: 10 }), failed };
    },
  };
}

async function createTestDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'lab-xm-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Creates a fresh cookbook-era dom0. */
export async function createRedHatWorld(
  seed: SeedOptions = {},
  lab = getCookbookLab(),
  bootTime = 40,
): Promise<TestWorld> {
  const directory = await createTestDirectory();
  await seedSimulatedHost(directory, { era: 'red-hat', hostname: 'ayanami', ...seed });
  return openWorld(directory, bootTime, lab);
}

/**
 * Returns a copy of a fresh dom0 on which `prepare` has run.
 * @param name - the cache key for the prepared world
 */
export async function createPreparedRedHatWorld(name: string, lab: Lab, prepare: (world: TestWorld) => Promise<void>) {
  const build = async (templateDirectory: string) => {
    await seedSimulatedHost(templateDirectory, { era: 'red-hat', hostname: 'ayanami' });
    await prepare(openWorld(templateDirectory, 40, lab));
  };
  const directory = await createTestDirectory();
  await copyFixture(`red-hat ${name}`, build, directory);
  return openWorld(directory, 40, lab);
}

/** Returns a copy of a running cookbook-era lab. */
export const createRunningRedHatLab = (lab = getCookbookLab()) =>
  createPreparedRedHatWorld(hash('sha256', lab.source), lab, async (world) => {
    const { failed } = await world.up();
    if (failed.length > 0) throw new Error(failed.map(({ id, failure }) => `${id}: ${failure?.message}`).join('\n'));
  });

/** Creates two guests by following the cookbook manually, with addresses and hostnames but no cluster. */
export async function createRunningGuests(kind = 'rhel5', seed: SeedOptions = {}): Promise<TestWorld> {
  const directory = await createTestDirectory();
  await copyFixture(
    JSON.stringify([kind, seed]),
    (templateDirectory) => createGuests(templateDirectory, kind, seed),
    directory,
  );
  return openWorld(directory);
}

export const sleepBriefly = (bootTimes = 2) => new Promise((resolve) => setTimeout(resolve, 40 * bootTimes));

const virtInstallCommand = (location: string) =>
  'virt-install --paravirt --name Default --ram 256 --file /guests/default.img ' +
  `--bridge xenbr0 --mac 00:16:3e:00:cf:fd --nographics --noautoconsole --location ${location}`;

/** Follows the chapter "Creating virtual machines" until the base image is installed. */
export async function installBaseImage({ sh }: TestWorld, location: string, bytes = 2 * 1024 ** 3) {
  await sh('dom0', 'mkdir -p /guests');
  await sh('dom0', `dd if=/dev/null of=/guests/default.img bs=1 count=0 seek=${bytes}`);
  return sh('dom0', virtInstallCommand(location));
}

async function createGuests(directory: string, kind: string, seed: SeedOptions): Promise<void> {
  await seedSimulatedHost(directory, { era: 'red-hat', hostname: 'ayanami', ...seed });
  const world = openWorld(directory);
  const { sh, hosts } = world;
  const { loginKey, knownHosts } = getHostPaths(getCookbookLab());
  await installBaseImage(world, `http://ayanami.example/${kind}`);
  await sleepBriefly();
  await sh('dom0', `mkdir -p ${loginKey.replace(/\/[^/]*$/, '')}`);
  await sh('dom0', `ssh-keygen -q -t rsa -b 1024 -N '' -C login -f ${loginKey}`);
  await sh('dom0', 'dd if=/dev/urandom of=/etc/cluster/fence_xvm.key bs=4096 count=1');
  const dom0 = hosts.host('dom0');
  const publicKey = await dom0.readFile(`${loginKey}.pub`);
  const hostsFile = '127.0.0.1 localhost\n10.20.0.11 molly\n10.20.0.12 frederick\n';
  let knownHostsText = '';
  for (const [n, name] of ['molly', 'frederick'].entries()) {
    const mac = `00:16:3e:00:cf:f${'ef'[n]}`;
    await sh('dom0', `cp --sparse=always /guests/default.img /guests/${name}.img`);
    const disk = new FileTree(world.at(name, ''), () => 0);
    disk.write('/etc/sysconfig/network', `NETWORKING=yes\nHOSTNAME=${name}\n`);
    disk.write(
      '/etc/sysconfig/network-scripts/ifcfg-eth0',
      'DEVICE=eth0\n' +
        `HWADDR=${mac.toUpperCase()}\n` +
        'BOOTPROTO=static\n' +
        `IPADDR=10.20.0.1${n + 1}\n` +
        'NETMASK=255.255.255.0\n' +
        'ONBOOT=yes\n',
    );
    disk.write('/etc/hosts', hostsFile);
    disk.write('/root/.ssh/authorized_keys', publicKey ?? '', 0o600);
    disk.write('/etc/cluster/fence_xvm.key', (await dom0.readFile('/etc/cluster/fence_xvm.key')) ?? '', 0o600);
    await sh('dom0', `ssh-keygen -q -t rsa -b 1024 -N '' -C host -f /root/host_key`);
    disk.write('/etc/ssh/ssh_host_rsa_key', (await dom0.readFile('/root/host_key')) ?? '', 0o600);
    knownHostsText += `10.20.0.1${n + 1} ${String(await dom0.readFile('/root/host_key.pub'))
      .split(' ')
      .slice(0, 2)
      .join(' ')}\n`;
    await sh('dom0', 'rm /root/host_key /root/host_key.pub');
    disk.remove('/etc/udev/rules.d/70-persistent-net.rules');
    for (const service of ['cman', 'rgmanager', 'clvmd', 'gfs2', 'qdiskd', 'NetworkManager'])
      runChkconfig(disk, [service, 'off']);
    const uuid = n === 0 ? '8d1a8210-69de-4c55-8cf8-deb2356fc7b2' : 'ef84f5cf-8589-41f6-8728-ac5170c42cbc';
    await dom0.writeFile(`/etc/xen/${name}`, Buffer.from(renderXmDomainFile(name, uuid, mac)), 0o644);
    await sh('dom0', `xm create /etc/xen/${name}`);
  }
  await dom0.writeFile(knownHosts, Buffer.from(knownHostsText), 0o644);
  await sleepBriefly();
}

export function renderXmDomainFile(name: string, uuid: string, mac: string, disks = ''): string {
  return `# name = "Default"
# Must match domain file name
name = "${name}"
uuid = "${uuid}"
maxmem = 256
memory = 256
vcpus = 1
bootloader = "/usr/bin/pygrub"
on_poweroff = "destroy"
on_reboot = "restart"
on_crash = "restart"
vfb = [  ]
disk = [ "tap:aio:/guests/${name}.img,xvda,w"${disks} ]
vif = [ "mac=${mac},bridge=xenbr0" ]
`;
}

/** Renders cluster.conf for the cookbook's guest cluster. */
export function renderGuestClusterConf(
  version = 41,
  cman = '<cman expected_votes="1" two_node="1"/>',
  extraXml = '',
): string {
  const node = (name: string, id: number) =>
    `<clusternode name="${name}" nodeid="${id}" votes="1"><fence><method name="1">` +
    `<device domain="${name}" name="xvm"/></method></fence></clusternode>`;
  return `<?xml version="1.0"?>
<cluster name="lolcats" config_version="${version}">${cman}<totem token="21000"/>
<clusternodes>${node('frederick', 1)}${node('molly', 2)}</clusternodes>
<fencedevices><fencedevice agent="fence_xvm" name="xvm"/></fencedevices>
<rm><failoverdomains/><resources/><service name="test" autostart="0"/></rm>${extraXml}
</cluster>
`;
}

/** cluster.conf for the cookbook's single-node dom0 cluster. */
export const dom0ClusterConf = `<?xml version="1.0"?>
<cluster name="londesktop" config_version="1">
  <clusternodes><clusternode name="ayanami" nodeid="1" votes="1"/></clusternodes>
  <fence_xvmd/>
</cluster>
`;

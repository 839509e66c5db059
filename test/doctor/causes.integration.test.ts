import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { getHostPaths } from '../../src/config/paths.ts';
import { createKvmWorld, kvmLab as lab, createRunningKvmLab } from '../simulator/kvm-world.ts';
import { sleepBriefly, disconnectFencer, type TestWorld } from '../simulator/world.ts';
import { diagnoseWorld, renderMaddrOutput, getLayerState, formatTestFindings } from './helpers.ts';

const { key } = lab.fencing;
const configPath = '/etc/fence_virt.conf';

function writeHostFile(world: TestWorld, hostname: string, path: string, text: string | Buffer): void {
  mkdirSync(dirname(world.at(hostname, path)), { recursive: true });
  writeFileSync(world.at(hostname, path), text);
}

/** Edits every node's copy of the CIB. */
function editCib(world: TestWorld, edit: (cib: string) => string): void {
  for (const hostname of ['molly', 'frederick']) {
    const path = '/var/lib/pacemaker/cib/cib.xml';
    writeHostFile(world, hostname, path, edit(readFileSync(world.at(hostname, path), 'utf8')));
  }
}

const editDaemonConfig = (from: string | RegExp, to: string) => async (world: TestWorld) => {
  writeHostFile(world, 'dom0', configPath, readFileSync(world.at('dom0', configPath), 'utf8').replace(from, to));
  await world.sh('dom0', 'systemctl restart fence_virtd');
};

const getConsoleLogPath = (name: string) => `/var/log/libvirt/qemu/guest-${name}.log`;
const bootLog =
  '[    0.000000] Linux version 6.1.0-41-amd64\n\nDebian GNU/Linux 12 frederick hvc0\n\nfrederick login: ';
/** Kernel messages that follow the login prompt on a node's console. */
const kernelMessages = `[   97.120117] dlm: Using TCP for communications
[   97.310954] dlm: connecting to 1
[  101.882043] gfs2: fsid=lolcats:shared: Trying to join cluster "lock_dlm", "lolcats:shared"
[  102.904316] gfs2: fsid=lolcats:shared.1: journal 1 mapped with 1 extents in 0ms
[  103.115580] gfs2: fsid=lolcats:shared.1: Done
`;

const withGroups =
  (...addresses: readonly string[]) =>
  async (world: TestWorld) => {
    const lines = [...addresses.map((ip) => `ip = "${ip}";`), ...lab.guests.map(({ name }) => `uuid = "${name}";`)];
    writeHostFile(
      world,
      'dom0',
      configPath,
      readFileSync(world.at('dom0', configPath), 'utf8').replace(
        /^groups \{[^]*/m,
        `groups { group { ${lines.join(' ')} } }\n`,
      ),
    );
    await world.sh('dom0', 'systemctl restart fence_virtd');
  };

/** Ways to break a running lab, each with its expected cause. */
const failureCases: readonly (readonly [string, string, (world: TestWorld) => unknown])[] = [
  [
    'fence_xvm is missing on a guest',
    'fence_xvm-missing',
    (world) => {
      const status = world.at('molly', '/var/lib/dpkg/status');
      writeFileSync(status, readFileSync(status, 'utf8').replace(/^Package: fence-virt\n[^]*?\n\n/m, ''));
    },
  ],
  ['the bridge is missing', 'bridge-missing', ({ sh }) => sh('dom0', 'rm -r /sys/class/net/br0')],
  ['the bridge name refers to a NIC', 'bridge-missing', ({ sh }) => sh('dom0', 'rm -r /sys/class/net/br0/bridge')],
  [
    'the bridge has no address',
    'bridge-without-address',
    (world) =>
      writeHostFile(world, 'dom0', '/etc/network/interfaces', 'iface br0 inet static\n    address 10.9.9.1/24\n'),
  ],
  ['libvirtd is stopped', 'libvirtd-down', ({ sh }) => sh('dom0', 'systemctl stop libvirtd')],
  ['a guest is off', 'guest-off', ({ sh }) => sh('dom0', 'virsh destroy frederick')],
  [
    'a guest is paused and not in a cluster that would fence it',
    'guest-paused',
    async ({ sh }) => {
      await sh('frederick', 'systemctl stop pacemaker');
      await sh('dom0', 'virsh suspend frederick');
    },
  ],
  [
    'a guest’s domain is not defined',
    'guest-not-defined',
    async ({ sh }) => {
      await sh('dom0', 'virsh destroy frederick');
      await sh('dom0', 'virsh undefine frederick');
    },
  ],
  [
    'a domain has the wrong UUID',
    'uuid-differs',
    async ({ sh }) => {
      const xml = (await sh('dom0', 'virsh dumpxml --inactive frederick')).stdout;
      await sh('dom0', 'virsh destroy frederick');
      await sh('dom0', 'virsh undefine frederick');
      const editedXml = xml.replace(/<uuid>.*<\/uuid>/, '<uuid>11111111-2222-4333-8444-555555555555</uuid>');
      await sh('dom0', 'virsh define /dev/stdin', editedXml);
      await sh('dom0', 'virsh start frederick');
    },
  ],
  [
    'a NIC is on the wrong bridge',
    'nic-on-wrong-bridge',
    async (world) => {
      const { sh } = world;
      writeHostFile(world, 'dom0', '/sys/class/net/br1/bridge/multicast_snooping', '0\n');
      const xml = (await sh('dom0', 'virsh dumpxml --inactive frederick')).stdout;
      await sh('dom0', 'virsh destroy frederick');
      await sh('dom0', 'virsh define /dev/stdin', xml.replace("'br0'", "'br1'"));
      await sh('dom0', 'virsh start frederick');
      await sleepBriefly();
    },
  ],
  [
    'a guest has no address',
    'guest-without-address',
    async (world) => {
      await world.sh('frederick', 'systemctl stop systemd-networkd');
    },
  ],
  [
    'a guest has not booted yet',
    'guest-not-booted',
    async (world) => {
      await world.sh('frederick', 'systemctl stop systemd-networkd');
      writeHostFile(world, 'dom0', getConsoleLogPath('frederick'), 'Loading initial ramdisk ...\n');
    },
  ],
  [
    'a guest has no address, and kernel messages follow its login prompt',
    'guest-without-address',
    async (world) => {
      await world.sh('frederick', 'systemctl stop systemd-networkd');
      writeHostFile(world, 'dom0', getConsoleLogPath('frederick'), bootLog + kernelMessages);
    },
  ],
  [
    'a rebooting guest’s console still shows the previous login prompt',
    'guest-not-booted',
    async (world) => {
      await world.sh('frederick', 'systemctl stop systemd-networkd');
      writeHostFile(
        world,
        'dom0',
        getConsoleLogPath('frederick'),
        `${bootLog}${kernelMessages}[    0.000000] Linux version 6.1.0-41-amd64\n`,
      );
    },
  ],
  [
    'a guest is shutting down after showing a login prompt',
    'guest-not-booted',
    async (world) => {
      await world.sh('frederick', 'systemctl stop systemd-networkd');
      writeHostFile(world, 'dom0', getConsoleLogPath('frederick'), `${bootLog}[  612.004417] reboot: Power down\n`);
    },
  ],
  [
    'a guest’s SSH host key is unknown',
    'guest-without-login',
    (world) => writeHostFile(world, 'dom0', getHostPaths(lab).knownHosts, ''),
  ],
  ['fence_virtd is stopped', 'fence_virtd-stopped', ({ sh }) => sh('dom0', 'systemctl stop fence_virtd')],
  ['fence_virtd uses the wrong hypervisor URI', 'wrong-uri', editDaemonConfig('qemu:///system', 'xen:///system')],
  [
    'libvirtd was down when fence_virtd started',
    'hypervisor-not-found',
    async ({ sh }) => {
      for (const line of ['stop libvirtd', 'restart fence_virtd', 'start libvirtd'])
        await sh('dom0', `systemctl ${line}`);
    },
  ],
  [
    'fence_virtd is not configured',
    'fence_virtd-not-set-up',
    async ({ sh }) => {
      for (const line of ['systemctl stop fence_virtd', `rm ${configPath}`]) await sh('dom0', line);
    },
  ],
  ['fence_virt.conf is malformed', 'configuration-unreadable', editDaemonConfig('";', '"')],
  ['fence_virtd is listening on the wrong interface', 'listens-elsewhere', editDaemonConfig('"br0"', '"eth0"')],
  ['fence_virtd uses a nonexistent interface', 'listens-elsewhere', editDaemonConfig('"br0"', '"labtest9"')],
  ['fence_virtd uses the wrong address family', 'wrong-family', editDaemonConfig('"ipv4"', '"ipv6"')],
  ['groups{} omits a guest', 'denied-by-groups', withGroups('127.0.0.1', '192.168.77.11')],
  ['fence_virtd is listening on the wrong address', 'address-differs', editDaemonConfig('225.0.0.12', '225.0.0.13')],
  ['fence_virtd is listening on the wrong port', 'port-differs', editDaemonConfig('1229', '1230')],
  [
    'fence_virtd requires a stronger hash',
    'hash-differs',
    editDaemonConfig('family', 'hash = "sha512";\n        family'),
  ],
  [
    'the configuration changed after fence_virtd started',
    'daemon-stale',
    async ({ sh }) => {
      for (const line of ['true', 'true', `touch ${configPath}`]) await sh('dom0', line);
    },
  ],
  [
    'the key changed everywhere after fence_virtd started',
    'daemon-stale',
    async (world) => {
      for (const hostname of ['dom0', 'molly', 'frederick']) writeHostFile(world, hostname, key, Buffer.alloc(4096, 7));
      for (const line of ['true', `touch ${key}`]) await world.sh('dom0', line);
    },
  ],
  [
    'the kernel joined the multicast group on the wrong interface',
    'group-not-joined',
    (world) => writeHostFile(world, 'dom0', '/proc/net/maddr', renderMaddrOutput('eth0')),
  ],
  ['dom0 has no key', 'key-missing-on-dom0', ({ sh }) => sh('dom0', `rm ${key}`)],
  [
    'dom0 has no key, and fence_virtd was started without one',
    'key-missing-on-dom0',
    async ({ sh }) => {
      for (const line of [`rm ${key}`, 'systemctl restart fence_virtd']) await sh('dom0', line);
    },
  ],
  ['a guest has no key', 'key-missing-in-guest', ({ sh }) => sh('frederick', `rm ${key}`)],
  [
    'a guest has the wrong key',
    'keys-differ',
    (world) => writeHostFile(world, 'frederick', key, Buffer.alloc(4096, 7)),
  ],
  [
    'an oversized key differs in its significant bytes',
    'keys-differ',
    (world) => writeHostFile(world, 'frederick', key, Buffer.alloc(5000, 7)),
  ],
  [
    'the bridge snoops without a querier',
    'snooping-without-querier',
    ({ sh }) => sh('dom0', 'ip link set dev br0 type bridge mcast_querier 0'),
  ],
  [
    'corosync.conf differs on one guest',
    'cluster-configuration-differs',
    (world) => writeHostFile(world, 'frederick', '/etc/corosync/corosync.conf', 'totem {}\n'),
  ],
  [
    'the cluster is stopped on a guest',
    'cluster-stopped',
    async ({ sh }) => {
      await sh('frederick', 'systemctl stop pacemaker');
      await sh('frederick', 'systemctl stop corosync');
    },
  ],
  ['Pacemaker is stopped on a guest', 'cluster-stopped', ({ sh }) => sh('frederick', 'systemctl stop pacemaker')],
  [
    'a fencer is running without its configuration',
    'fencer-without-configuration',
    (world) => disconnectFencer(world, 'molly'),
  ],
  [
    'fencing is disabled',
    'stonith-disabled',
    ({ sh }) =>
      sh(
        'molly',
        'cibadmin --modify --allow-create -o crm_config --xml-pipe',
        '<crm_config><cluster_property_set id="cib-bootstrap-options">' +
          '<nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="no"/>' +
          '</cluster_property_set></crm_config>',
      ),
  ],
  [
    'a fencing resource was removed',
    'fencing-resource-missing',
    (world) => editCib(world, (cib) => cib.replace(/<primitive id="fence-frederick"[^]*?<\/primitive>/, '')),
  ],
  [
    'a fencing resource has the wrong address',
    'fencing-parameters-differ',
    (world) => editCib(world, (cib) => cib.replace('value="225.0.0.12"', 'value="225.0.0.99"')),
  ],
  [
    'a fencing resource runs on the node that it fences',
    'fencing-on-itself',
    (world) => editCib(world, (cib) => cib.replaceAll('score="-INFINITY"', 'score="0"')),
  ],
  [
    'neither node has a fencing delay',
    'no-delay',
    async ({ sh }) => {
      const cib = (await sh('molly', 'cibadmin -Q')).stdout;
      for (const [, id, set] of cib.matchAll(/<nvpair id="((fence-\w+-instance_attributes)-pcmk_delay_base)"/g)) {
        const device = set?.replace('-instance_attributes', '');
        await sh(
          'molly',
          'cibadmin --modify -o resources --xml-pipe',
          `<resources><primitive id="${device}"><instance_attributes id="${set}">` +
            `<nvpair id="${id}" name="pcmk_delay_base" value="0s"/></instance_attributes></primitive></resources>`,
        );
      }
      await sleepBriefly();
    },
  ],
  [
    'stonith-timeout is too short for the agent',
    'timeout-too-short',
    async ({ sh }) => {
      await sh(
        'molly',
        'cibadmin --modify -o crm_config --xml-pipe',
        '<crm_config><cluster_property_set id="cib-bootstrap-options">' +
          '<nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="60s"/>' +
          '</cluster_property_set></crm_config>',
      );
      await sleepBriefly();
    },
  ],
];

test.each(failureCases)('%s: %s', async (_, name, injectFailure) => {
  const world = await createRunningKvmLab();
  await injectFailure(world);
  const { cause, findings } = await diagnoseWorld(world);
  expect(cause, formatTestFindings(findings)).toBe(name);
});

test('all checks pass in a healthy lab', async () => {
  const { findings, diagnosis, cause } = await diagnoseWorld(await createRunningKvmLab());
  expect(cause, formatTestFindings(findings)).toBeUndefined();
  expect(diagnosis).toEqual({ healthy: true, message: 'all checks passed' });
  expect(findings.filter(({ state }) => state === 'unknown').map(({ layer }) => layer)).toEqual(['listener']);
});

test('accepts groups{} that let every guest fence the others', async () => {
  const world = await createRunningKvmLab();
  await withGroups('127.0.0.1', '192.168.77.11', '192.168.77.12')(world);
  const { findings, diagnosis } = await diagnoseWorld(world);
  expect(diagnosis.healthy, formatTestFindings(findings)).toBe(true);
});

test('diagnoses an unprovisioned host', async () => {
  const { findings, diagnosis } = await diagnoseWorld(await createKvmWorld());
  expect(diagnosis.cause, formatTestFindings(findings)).toMatchObject({
    name: 'guest-not-defined',
    fix: { command: 'lab up' },
  });
  expect(getLayerState(findings, 'path')).toBe('unknown');
});

test('reports the earliest failure in causal order as the cause', async () => {
  const world = await createRunningKvmLab();
  writeHostFile(world, 'frederick', key, Buffer.alloc(4096, 7));
  await world.sh('dom0', 'ip link set dev br0 type bridge mcast_querier 0');
  expect((await diagnoseWorld(world)).cause).toBe('keys-differ');
  await world.sh('dom0', 'systemctl stop fence_virtd');
  expect((await diagnoseWorld(world)).cause).toBe('fence_virtd-stopped');
  await world.sh('dom0', 'virsh destroy molly');
  expect((await diagnoseWorld(world)).cause).toBe('guest-off');
  await world.sh('dom0', 'systemctl stop libvirtd');
  expect((await diagnoseWorld(world)).cause).toBe('libvirtd-down');
});

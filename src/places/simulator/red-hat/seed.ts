import type { MachineState } from '../state.ts';
import type { FileTree } from '../file-tree.ts';
import { xendConfigPath } from './ballooning.ts';
import { installInitScripts, listBootServices } from './chkconfig.ts';
import { writeReleaseFile } from './release.ts';
import { hasRpm, rhel5RpmByProgram, installRpms } from './rpms.ts';

/** The packages on a RHEL 5.1 dom0 that has been prepared as the cookbook says. */
const dom0Rpms = [
  ...new Set(Object.values(rhel5RpmByProgram)),
  'coreutils',
  'initscripts',
  'kernel-xen',
  'openssh-server',
  'lvm2-cluster',
  'rgmanager',
];

export interface RedHatSeedOptions {
  readonly packages: readonly string[];
  readonly without: readonly string[];
  readonly bridge: string;
  readonly address: string;
  readonly hostname: string;
  readonly fenceXvmd: 'old' | 'new';
}

/**
 * Writes the files of a dom0 as installed. Each has a source other than what lab needs:
 * - The packages, their init scripts and their directories: RHEL 5.1's Virtualization and Clustering groups.
 * - The hostname, /etc/hosts and ifcfg-eth0: Anaconda, for a static address on the LAN.
 * - xend-config.sxp: the defaults of the xen package.
 * - The interfaces: tools/examples/network-bridge in Xen 3.0.3. eth0 keeps its address, and is connected to the
 *   bridge through vif0.0. The physical NIC becomes peth0.
 */
export function seedRedHatHost(tree: FileTree, seed: RedHatSeedOptions): void {
  const { bridge, address, hostname } = seed;
  const [ip = '', prefix = '24'] = address.split('/');
  writeReleaseFile(tree, 5);
  const cman = seed.fenceXvmd === 'old' ? '2.0.73-1.el5' : '2.0.98-1.el5';
  const names = [...dom0Rpms, ...seed.packages].filter((name) => !seed.without.includes(name));
  installRpms(tree, names, 5, cman);
  installInitScripts(tree, 5);
  for (const path of ['/etc/xen/auto', '/etc/cluster', '/var/lock/subsys', '/var/run', '/var/log/xen/console'])
    tree.makeDirectory(path);
  const files: Readonly<Record<string, string>> = {
    '/etc/sysconfig/network': `NETWORKING=yes\nHOSTNAME=${hostname}\n`,
    '/etc/sysconfig/network-scripts/ifcfg-eth0':
      'DEVICE=eth0\n' +
      'BOOTPROTO=static\n' +
      `IPADDR=${ip}\n` +
      `NETMASK=${formatNetmask(Number(prefix))}\n` +
      'ONBOOT=yes\n',
    '/etc/hosts': `127.0.0.1\t\tlocalhost.localdomain localhost\n${ip}\t\t${hostname}\n`,
    '/proc/xen/capabilities': 'control_d\n',
    [xendConfigPath]: '(network-script network-bridge)\n(vif-script vif-bridge)\n(dom0-min-mem 256)\n',
  };
  for (const [path, text] of Object.entries(files)) tree.write(path, text);
  for (const [device, mac] of [
    ['eth0', '00:1a:a0:12:34:56'],
    ['peth0', 'fe:ff:ff:ff:ff:ff'],
    ['vif0.0', 'fe:ff:ff:ff:ff:ff'],
    [bridge, 'fe:ff:ff:ff:ff:ff'],
  ] as const)
    tree.write(`/sys/class/net/${device}/address`, `${mac}\n`);
  // There is no multicast_snooping, because Linux 2.6.18 does not snoop.
  tree.write(`/sys/class/net/${bridge}/bridge/forward_delay`, '0\n');
  for (const port of ['peth0', 'vif0.0']) tree.makeDirectory(`/sys/class/net/${bridge}/brif/${port}`);
}

function formatNetmask(prefix: number): string {
  return [0, 8, 16, 24].map((bitOffset) => 256 - 2 ** (8 - Math.max(0, Math.min(8, prefix - bitOffset)))).join('.');
}

/** Marks a new dom0's services as running. cman is not among them, because there was no cluster.conf at boot. */
export function seedRunningServices(tree: FileTree, state: MachineState, clock: number): void {
  for (const [n, name] of listBootServices(tree).entries())
    if (['network', 'sshd', 'xend'].includes(name) && (name !== 'xend' || hasRpm(tree, 'xen')))
      state.services[name] = { active: 'active', pid: 1200 + 31 * n, started: clock, since: 0 };
}

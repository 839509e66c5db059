import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { LabError } from '../../model/errors.ts';
import { addBridge } from './networks.ts';
import { setPackageStates } from './packages.ts';
import { seedRedHatHost, seedRunningServices } from './red-hat/seed.ts';
import { createInitialState } from './state.ts';
import { FileTree } from './file-tree.ts';
import { saveState } from './world.ts';

/** The packages installed on every new host. */
const hostPackages = [
  'coreutils',
  'dpkg',
  'e2fsprogs',
  'iproute2',
  'iputils-ping',
  'openssh-client',
  'openssh-server',
  'procps',
  'systemd-sysv',
];
/** lab installs the remaining tools on a KVM host, as it does on a sandbox host. It installs nothing on a dom0. */
const kvmPackages = ['libvirt-daemon-system', 'libvirt-clients', 'qemu-system-x86'];
const xenPackages = ['xen-system-amd64', 'qemu-system-xen', 'attr', 'curl', 'mmdebstrap', 'python3', 'qemu-utils'];

/** An installed host is on a LAN of its own, not in lab's default subnet. */
const lanAddress = '10.20.0.5/24';

export interface SeedOptions {
  /** Debian 12 with xl or libvirt, or RHEL 5.1 with xend and cman 2.x. Default: debian. */
  readonly era?: 'debian' | 'red-hat';
  /** Whether the host runs QEMU instead of Xen (Debian only). */
  readonly kvm?: true;
  /** Packages to install in addition to the defaults. */
  readonly packages?: readonly string[];
  /** Default packages to omit. */
  readonly without?: readonly string[];
  /** dom0's hostname (Red Hat only). */
  readonly hostname?: string;
  /** The cman version (Red Hat only). old: 2.0.73, whose fence_xvmd has no -L, -X, -I or -U. new: 2.0.98. */
  readonly fenceXvmd?: 'old' | 'new';
  /** Default: xenbr0, or none with `kvm`. */
  readonly bridge?: string;
  /** The host's address on the bridge. Default: `lanAddress`. */
  readonly address?: string;
}

function seedBaseFiles(dom0: FileTree, local: FileTree, era: SeedOptions['era']): void {
  for (const [tree, name] of [
    [dom0, 'dom0'],
    [local, 'local'],
  ] as const) {
    for (const path of ['/etc', '/root', '/run', '/tmp', '/var/lib']) tree.makeDirectory(path);
    if (era === 'red-hat' && name === 'dom0') continue;
    tree.write('/etc/hostname', `${name}\n`);
    tree.write('/etc/debian_version', '12.12\n');
    tree.write('/etc/os-release', 'ID=debian\n');
  }
  setPackageStates(local, ['coreutils', 'dpkg', 'openssh-client', 'systemd-sysv'], 'installed');
}

/** Creates a host in a directory, unless one exists. state.json is written last and marks the host as complete. */
export async function seedSimulatedHost(directory: string, options: SeedOptions = {}): Promise<void> {
  if (existsSync(join(directory, 'state.json'))) return;
  const { kvm, bridge = kvm ? undefined : 'xenbr0', packages = [], era = 'debian' } = options;
  const { address = lanAddress, without = [] } = options;
  try {
    mkdirSync(directory, { recursive: true });
  } catch (error) {
    throw new LabError(
      `cannot create the simulated host: ${(error as Error).message}`,
      'to use a temporary directory, rerun the command with: --host "simulated:$(mktemp -d)"',
    );
  }
  const clock = Math.floor(Date.now() / 1000);
  const dom0 = new FileTree(join(directory, 'dom0'), () => clock);
  const local = new FileTree(join(directory, 'local'), () => clock);
  seedBaseFiles(dom0, local, era);
  const state = createInitialState(clock);
  if (era === 'red-hat' && bridge !== undefined) {
    const { hostname = 'dom0', fenceXvmd = 'new' } = options;
    seedRedHatHost(dom0, { bridge, address, packages, without, hostname, fenceXvmd });
    seedRunningServices(dom0, state.machines.dom0, clock);
    saveState(directory, { ...state, dom0ShrunkMiB: 0 });
    return;
  }
  const all = new Set([...hostPackages, ...(kvm ? kvmPackages : xenPackages), ...packages]);
  setPackageStates(
    dom0,
    [...all].filter((name) => !without.includes(name)),
    'installed',
  );
  if (kvm) dom0.write('/etc/hostname', 'host\n');
  else {
    for (const path of ['/etc/xen/scripts', '/proc/sys/net/ipv4/conf', '/proc/sys/net/ipv6/conf'])
      dom0.makeDirectory(path);
    dom0.write('/proc/xen/capabilities', 'control_d\n', 0o444);
  }
  dom0.write('/etc/network/interfaces', eth0Stanza + (bridge === undefined ? '' : renderBridgeStanza(bridge, address)));
  dom0.write('/sys/class/net/eth0/address', '52:54:00:12:34:56\n');
  if (bridge !== undefined) addBridge(dom0, bridge);
  for (const [unit, pid] of [
    [kvm ? 'libvirtd' : 'xendomains', 812],
    ['ssh', 640],
  ] as const)
    state.machines.dom0.services[unit] = { active: 'active', pid, started: clock, since: 0 };
  saveState(directory, state);
}

/** Reads /proc/xen/capabilities. Returns '' for a host without Xen, or undefined if there is no host yet. */
export function readXenCapabilities(directory: string): string | undefined {
  if (!existsSync(join(directory, 'state.json'))) return undefined;
  return new FileTree(join(directory, 'dom0'), () => 0).readText('/proc/xen/capabilities') ?? '';
}

const eth0Stanza = `auto eth0
iface eth0 inet static
    address 10.0.2.15/24
`;

const renderBridgeStanza = (bridge: string, address: string) => `
auto ${bridge}
iface ${bridge} inet static
    bridge_ports none
    address ${address}
`;

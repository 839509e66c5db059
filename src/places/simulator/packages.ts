import { md5 } from './checksums.ts';
import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import type { FileTree } from './file-tree.ts';
import { daemonReload, packagedUnits } from './unit-files.ts';

const statusPath = '/var/lib/dpkg/status';

/** The package that provides each program. Unlisted ones are always installed (coreutils, util-linux, systemd). */
export const debianPackageByProgram: Readonly<Record<string, string>> = {
  cibadmin: 'pacemaker-cli-utils',
  'corosync-cfgtool': 'corosync',
  'corosync-cmapctl': 'corosync',
  'corosync-quorumtool': 'corosync',
  crm_attribute: 'pacemaker-cli-utils',
  crm_mon: 'pacemaker-cli-utils',
  crm_node: 'pacemaker-cli-utils',
  crm_resource: 'pacemaker-cli-utils',
  crmadmin: 'pacemaker-cli-utils',
  curl: 'curl',
  fence_xvm: 'fence-virt',
  getfattr: 'attr',
  gfs2_edit: 'gfs2-utils',
  gfs2_jadd: 'gfs2-utils',
  ip: 'iproute2',
  mke2fs: 'e2fsprogs',
  'mkfs.gfs2': 'gfs2-utils',
  mmdebstrap: 'mmdebstrap',
  ping: 'iputils-ping',
  'qemu-system-x86_64': 'qemu-system-x86',
  sbd: 'sbd',
  setfattr: 'attr',
  ss: 'iproute2',
  'ssh-keygen': 'openssh-client',
  'ssh-keyscan': 'openssh-client',
  stonith_admin: 'pacemaker-cli-utils',
  virsh: 'libvirt-clients',
  xl: 'xen-utils-common',
};

/** Only the dependencies that the simulator needs. */
const dependencies: Readonly<Record<string, readonly string[]>> = {
  'xen-system-amd64': ['xen-hypervisor-4.17-amd64', 'xen-utils-4.17', 'xen-utils-common', 'xenstore-utils'],
  'libvirt-daemon-system': ['libvirt-daemon'],
  'openssh-server': ['openssh-client'],
  'systemd-sysv': ['systemd'],
  pacemaker: ['corosync'],
};

/** Packaged config files. Neither works as shipped: fence_virtd's is for QEMU, and sbd's specifies no disk. */
const conffiles: Readonly<Record<string, { readonly package: string; readonly text: string }>> = {
  '/etc/default/sbd': {
    package: 'sbd',
    text:
      'SBD_PACEMAKER=yes\nSBD_STARTMODE=always\nSBD_DELAY_START=no\n' +
      'SBD_WATCHDOG_DEV=/dev/watchdog\nSBD_WATCHDOG_TIMEOUT=5\nSBD_TIMEOUT_ACTION=flush,reboot\n' +
      'SBD_MOVE_TO_ROOT_CGROUP=auto\nSBD_SYNC_RESOURCE_STARTUP=yes\nSBD_OPTS=\n',
  },
  '/etc/fence_virt.conf': {
    package: 'fence-virtd',
    text: `fence_virtd {
	listener = "multicast";
	backend = "libvirt";
}

listeners {
	multicast {
		key_file = "/etc/fence_virt.key";
		address = "225.0.0.12";
		family = "ipv4";
		port = "1229";
		interface = "virbr0";
	}
}

backends {
	libvirt {
		uri = "qemu:///system";
	}
}
`,
  },
};

/** The packages on the simulated Debian mirror. */
const availablePackages = new Set([
  ...Object.values(debianPackageByProgram),
  ...Object.keys(dependencies),
  ...Object.values(dependencies).flat(),
  ...Object.values(packagedUnits).map((unit) => unit.package),
  'dbus',
  'dlm-controld',
  'fence-virt',
  'gfs2-utils',
  'initramfs-tools',
  'kmod',
  'python3',
  'tiny-initramfs',
  'xz-utils',
  'acpid',
  'linux-image-amd64',
  'netbase',
  'procps',
  'qemu-system-xen',
  'resource-agents',
  'udev',
  'zstd',
  'xfsprogs',
  'dnsmasq-base',
  'iptables',
  'perl-base',
  'qemu-utils',
  'bridge-utils',
  'ifupdown',
  'psmisc',
  'rsync',
  'uuid-runtime',
  'iputils-arping',
  'sbd',
  'virtinst',
  'curl',
  'less',
  'nano',
  'vim-tiny',
]);

/** Reads each package's state from dpkg's status file. */
function readPackageStates(tree: FileTree): ReadonlyMap<string, string> {
  const paragraphs = (tree.readText(statusPath) ?? '').split('\n\n');
  return new Map(
    paragraphs.flatMap((paragraph) => {
      const [name, state] = [/^Package: (.*)$/m, /^Status: \S+ \S+ (.*)$/m].map((line) => line.exec(paragraph)?.[1]);
      return name && state ? [[name, state] as const] : [];
    }),
  );
}

export function isPackageInstalled(tree: FileTree, name: string): boolean {
  return tree.readText(statusPath)?.includes(`Package: ${name}\nStatus: install ok installed\n`) ?? false;
}

/** Sets the state of packages and their dependencies. Installing also writes their unit and config files. */
export function setPackageStates(tree: FileTree, names: readonly string[], state: 'unpacked' | 'installed'): void {
  const all = new Set(names.flatMap((name) => [name, ...(dependencies[name] ?? [])]));
  const states = readPackageStates(tree);
  const notInstalled = [...all].filter((name) => states.get(name) !== 'installed');
  for (const [unit, { package: owner, enabled, description }] of Object.entries(packagedUnits)) {
    if (state !== 'installed' || !notInstalled.includes(owner)) continue;
    tree.write(`/lib/systemd/system/${unit}.service`, `[Unit]\nDescription=${description}\n`);
    if (enabled) enableUnit(tree, unit);
  }
  for (const [path, { package: owner, text }] of Object.entries(conffiles))
    if (state === 'installed' && notInstalled.includes(owner) && !tree.has(path)) tree.write(path, text);
  const merged = new Map([...states, ...notInstalled.map((name) => [name, state] as const)]);
  const text = [...merged].map(
    ([name, packageState]) => `Package: ${name}\nStatus: install ok ${packageState}\nArchitecture: amd64\n`,
  );
  tree.write(statusPath, text.join('\n'));
}

/** Lists the symlinks that enable a unit, one per unit that wants or requires it (systemd.unit(5), [Install]). */
function listEnablementLinks(unit: string): readonly string[] {
  const requiring = packagedUnits[unit]?.requiredBy?.map((other) => `${other}.service.requires`);
  return (requiring ?? ['multi-user.target.wants']).map((name) => `/etc/systemd/system/${name}/${unit}.service`);
}

/** Enables a unit and returns systemctl's output. */
export function enableUnit(tree: FileTree, unit: string): string {
  const messages = listEnablementLinks(unit).map((link) => {
    tree.link(link, `/lib/systemd/system/${unit}.service`);
    return `Created symlink ${link} → /lib/systemd/system/${unit}.service.\n`;
  });
  return messages.join('');
}

/** Disables a unit and returns systemctl's output. */
export function disableUnit(tree: FileTree, unit: string): string {
  const links = listEnablementLinks(unit).filter((link) => tree.has(link));
  for (const link of links) tree.remove(link);
  return links.map((link) => `Removed "${link}".\n`).join('');
}

export function isUnitEnabled(tree: FileTree, unit: string): boolean {
  return listEnablementLinks(unit).some((link) => tree.has(link));
}

/**
 * dpkg-query(1) -W -f FORMAT NAME…. Lists all packages if none is named. If a package is unknown, it exits with 1
 * but still lists the others (measured).
 */
const dpkgQuery: ProgramHandler = ({ machine: { tree }, args }) => {
  const options = getopt(args, ['-W'], ['-f']);
  const format = options.value('-f');
  if (!options.has('-W') || format === undefined) return fail(2, 'dpkg-query: error: simulated with -W and -f only');
  const states = readPackageStates(tree);
  const row = (name: string, state: string) => {
    const fields: Readonly<Record<string, string>> = {
      Package: name,
      'db:Status-Status': state,
      Conffiles: Object.entries(conffiles)
        .filter(([, { package: owner }]) => owner === name)
        .map(([path, { text: shipped }]) => ` ${path} ${md5(shipped)}`)
        .join('\n'),
    };
    const text = format.replaceAll('\\n', '\n');
    return text.replaceAll(/\$\{([^}]*)\}/g, (_, field: string) => fields[field] ?? '');
  };
  const names = options.operands.length > 0 ? options.operands : [...states.keys()];
  const rows = names.map((name) => ({ name, state: states.get(name) }));
  const unknown = rows.filter(({ state }) => state === undefined);
  return {
    code: unknown.length > 0 ? 1 : 0,
    stdout: rows.map(({ name, state }) => (state === undefined ? '' : row(name, state))).join(''),
    stderr: unknown.map(({ name }) => `dpkg-query: no packages found matching ${name}\n`).join(''),
  };
};

const aptFlags = [
  '--no-install-recommends',
  '--quiet',
  '-q',
  '-qq',
  '--reinstall',
  '--allow-downgrades',
  '--no-remove',
];

/**
 * apt-get(8) update and install, including local .deb files. If it is killed midway, the packages are unpacked but
 * not configured.
 */
const aptGet: ProgramHandler = ({ world, machine, args, midway }) => {
  const { tree } = machine;
  const options = getopt(args, [...aptFlags, '--yes', '-y'], ['-o']);
  const [action, ...requested] = options.operands;
  if (action === 'update') return succeed('Reading package lists...\n');
  if (action !== 'install') return fail(100, `E: Invalid operation ${action ?? ''}`);
  const missingFile = requested.find((name) => name.startsWith('/') && !tree.has(name));
  if (missingFile !== undefined) return fail(100, `E: Unsupported file ${missingFile} given on commandline`);
  const unknown = requested.find((name) => !name.startsWith('/') && !availablePackages.has(name));
  if (unknown !== undefined) return fail(100, `E: Unable to locate package ${unknown}`, 'Reading package lists...\n');
  if (!options.has('--yes', '-y')) return fail(1, 'Abort.', 'Do you want to continue? [Y/n] Abort.\n');
  // A .deb filename starts with the package name: foo_2.0_all.deb.
  const names = requested.map((name) => name.replace(/^.*\/|_.*$/g, ''));
  setPackageStates(tree, names, 'unpacked');
  midway();
  setPackageStates(tree, names, 'installed');
  daemonReload(machine); // the packages' scripts do this
  world.state.clock += 20;
  return succeed(names.map((name) => `Setting up ${name} (1.0-1) ...\n`).join(''));
};

export function isKnownPackage(name: string): boolean {
  return availablePackages.has(name);
}

export const packagePrograms: Readonly<Record<string, ProgramHandler>> = { 'apt-get': aptGet, 'dpkg-query': dpkgQuery };

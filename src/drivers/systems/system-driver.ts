import { renderMarkerLine } from '../../formats/ownership-marker.ts';
import { getHostPaths } from '../../config/paths.ts';
import type { HostReader } from '../../model/host.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import type { Guest, Image, Lab } from '../../config/lab.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import type { DebianImageSpec } from '../../steps/images/debian-image.ts';
import type { GuestFileSpec } from '../../steps/guest-files.ts';
import { listGuestNics, getEgressSettings } from '../../config/networks.ts';
import { largeClusterThreshold, listGuestAliases, renderHostsLine, toGuestHostname } from '../../config/nodes.ts';
import type { OciImageSpec } from '../../steps/images/install-image.ts';

/** What the cluster software, the fence agent and the hypervisor need in the guests. */
export interface ImageRequirements {
  /** Debian package names. */
  readonly packages: readonly string[];
  /** The kernel modules for disks and NICs. */
  readonly modules: readonly string[];
  /** Units that must not start at boot. */
  readonly offAtBoot: readonly string[];
  readonly files: DebianImageSpec['files'];
  /** Commands that prepare the image. $1 is its root directory. */
  readonly hooks: readonly string[];
}

/** A program that guests need. An OCI image without it is rejected. */
export interface RequiredProgram {
  readonly name: string;
  /** The executables and units that make up the program. Defaults to its name. */
  readonly files?: readonly string[];
  /** The package that provides it. Only the Debian names have been tested. */
  readonly packages: readonly [debian: string, redHat: string, suse: string];
}

/** Supports one guest operating system. */
export interface SystemDriver {
  /**
   * The supported values of `cluster.stack`. Pacemaker needs systemd in the guests, and cman needs init scripts.
   */
  readonly stacks: readonly string[];
  /** Returns errors for lab.yaml settings that this OS does not support, such as an install method. */
  rules?(spec: LabSpec): readonly ConfigError[];
  /** The ssh_config(5) settings needed to connect to these guests. */
  readonly sshSettings?: Readonly<Record<string, string>>;
  /** The settings that this machine's ssh needs in addition. The host's ssh may be too old to accept them. */
  readonly localSshSettings?: Readonly<Record<string, string>>;
  /** Set if the guests have init scripts and syslog instead of systemd and its journal. */
  readonly lacksSystemd?: true;
  /** Describes the image to build. Returns undefined if lab.yaml specifies a prebuilt image or an installer. */
  image(lab: Lab, image: Image, requirements: ImageRequirements): DebianImageSpec | OciImageSpec | undefined;
  /**
   * Returns the files that turn a clone into this guest: hostname, network config (matched by MAC address), SSH
   * host keys and authorised keys (`buildGuestLoginFiles`). Text files start with `renderMarkerLine(lab.name)` so
   * that edits can be detected.
   * @param keys - additional key files, placed after the SSH keys
   */
  identity(lab: Lab, guest: Guest, keys?: readonly GuestFileSpec[]): readonly GuestFileSpec[];
  /** Reads whether the guest has booted and describes its state. May run only commands in hosts/read-only.ts. */
  bootState(guest: HostReader): Promise<{ readonly done: boolean; readonly message: string }>;
}

/** Units that fail or do nothing in a container, because it has no kernel of its own. */
export const kernelDependentUnits = [
  'modprobe@configfs.service',
  'sys-kernel-debug.mount',
  'sys-kernel-tracing.mount',
  'systemd-modules-load.service',
  'systemd-network-generator.service',
  'systemd-remount-fs.service',
  'systemd-tmpfiles-setup-dev.service',
];

/**
 * Lists the other guests' NICs on a network, for which a container in a large lab needs permanent ARP entries.
 * Linux caches only 1024 entries across all containers (gc_thresh3 in arp(7)), and 32 guests need more.
 * @param network - an index into `lab.networks`
 */
export function listStaticNeighbours(lab: Lab, guest: Guest, network: number) {
  if (lab.guestCapabilities.hasOwnKernel || lab.guests.length <= largeClusterThreshold) return [];
  return lab.guests
    .filter(({ name }) => name !== guest.name)
    .flatMap((other) => listGuestNics(lab, other)[network] ?? []);
}

/** Returns the guests' /etc/resolv.conf, or an empty list if they have no DNS servers. */
export function buildResolvConfFiles(lab: Lab): readonly GuestFileSpec[] {
  const servers = getEgressSettings(lab).dns.map((server) => `nameserver ${server}\n`);
  const text = `${renderMarkerLine(lab.name)}\n${servers.join('')}`;
  return servers.length > 0 ? [{ path: '/etc/resolv.conf', mode: 0o644, text }] : [];
}

/**
 * Returns a guest's /etc/hosts, SSH host keys and authorized_keys.
 * @param otherKeyTypes - SSH host key types that the image may contain; these keys are removed, because all clones
 *   would share them
 */
export function buildGuestLoginFiles(
  lab: Lab,
  guest: Guest,
  otherKeyTypes: readonly string[],
): readonly GuestFileSpec[] {
  const { hostKey, keyType, loginKey } = getHostPaths(lab);
  const hostKeyPath = (type: string) => `/etc/ssh/ssh_host_${type}_key`;
  const hostLines = ['127.0.0.1 localhost', ...lab.guests.map(renderHostsLine)];
  return [
    // `live` allows the file to be updated while the guest is running.
    {
      path: '/etc/hosts',
      mode: 0o644,
      text: `${[renderMarkerLine(lab.name), ...hostLines].join('\n')}\n`,
      live: () => true,
    },
    { path: hostKeyPath(keyType), mode: 0o600, from: hostKey(guest) },
    { path: `${hostKeyPath(keyType)}.pub`, mode: 0o644, from: `${hostKey(guest)}.pub` },
    ...otherKeyTypes.map((type) => ({ path: hostKeyPath(type), absent: true as const })),
    { path: '/root/.ssh/authorized_keys', mode: 0o600, from: `${loginKey}.pub`, isPublic: true },
  ];
}

/**
 * Returns the files that let root on a node log in to every guest, as crmsh and the Pacemaker guides expect. The
 * key is kept out of /root/.ssh so that users can create their own there. ssh tries its default keys only if no
 * IdentityFile is set, so they are listed too.
 */
function buildInterGuestSshFiles(lab: Lab): readonly GuestFileSpec[] {
  const key = '/etc/ssh/cluster-lab_key';
  const guests = lab.guests.flatMap(({ name, address }) => [...listGuestAliases(name), address]);
  const lines = [
    renderMarkerLine(lab.name),
    `Match localuser root host ${guests.join(',')}`,
    ...[key, '~/.ssh/id_ed25519', '~/.ssh/id_ecdsa', '~/.ssh/id_rsa'].map((path) => `  IdentityFile ${path}`),
    '  StrictHostKeyChecking accept-new',
  ];
  return [
    { path: key, mode: 0o600, from: getHostPaths(lab).loginKey },
    { path: '/etc/ssh/ssh_config.d/cluster-lab.conf', mode: 0o644, text: `${lines.join('\n')}\n`, live: () => true },
  ];
}

/**
 * The kernel command line for Xen guests. A guest has one CPU, so it needs only one udev worker. `norandmaps`
 * disables address space randomisation, which slows down program startup under emulation.
 */
export const xenGuestKernelCmdline =
  'root=/dev/xvda rw rootflags=noatime console=hvc0 ' +
  'net.ifnames=0 mitigations=off norandmaps cryptomgr.notests udev.children_max=1';

/**
 * Logs in root, who has no password, on a VM's console. Only root on the host can open that console. Images built
 * by lab use console-getty; others use serial-getty.
 */
const buildAutologinFiles = (lab: Lab): readonly GuestFileSpec[] =>
  ['console-getty', 'serial-getty@'].map((unit) => ({
    path: `/etc/systemd/system/${unit}.service.d/autologin.conf`,
    mode: 0o644,
    text:
      `${renderMarkerLine(lab.name)}\n[Service]\nExecStart=\n` +
      'ExecStart=-/sbin/agetty --autologin root --noclear - $TERM\n',
  }));

/** Returns the files from `buildGuestLoginFiles` plus those that hold a systemd machine's identity. */
export const buildSystemdIdentityFiles = (
  lab: Lab,
  guest: Guest,
  keys: readonly GuestFileSpec[] = [],
): readonly GuestFileSpec[] => [
  { path: '/etc/hostname', mode: 0o644, text: `${toGuestHostname(guest.name)}\n` },
  { path: '/etc/machine-id', mode: 0o444, text: `${guest.uuid.replaceAll('-', '')}\n` },
  ...buildGuestLoginFiles(lab, guest, ['rsa', 'ecdsa']),
  ...keys,
  ...(guest.cluster ? buildInterGuestSshFiles(lab) : []),
  ...(lab.guestCapabilities.hasOwnKernel ? buildAutologinFiles(lab) : []),
];

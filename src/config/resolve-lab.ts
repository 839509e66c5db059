import { hash } from 'node:crypto';
import { dirname, join } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { v5 } from 'uuid';
import { assertDefined } from '../util/assert-defined.ts';
import type { HostName } from '../model/host.ts';
import { formatSubnet, type Subnet, numberToIpv4 } from './addresses.ts';
import { assignMacAddresses, type ExistingGuests } from './existing-guests.ts';
import type { Disk, RemovedGuest, Guest, Image, Lab, LabHost, SandboxMachine, Network } from './lab.ts';
import type { ImageInstallMethod } from './schema/image.ts';
import type { LabSpec, NetworkSpec } from './schema/index.ts';
import { isPackageFile } from './setup.ts';
import { defaultTokenCoefficientMs } from './token-timeout.ts';
import type { GuestCapabilities } from './guest-capabilities.ts';

/*
 * Fills in everything that lab.yaml leaves unspecified: UUIDs, MAC addresses, IP addresses and device names. The
 * result is deterministic. Existing guests keep their values (existing-guests.ts).
 */

/** The namespace for guest UUIDs. Never change it: the UUIDs of existing guests would change too. */
const UUID_NAMESPACE = 'f0e0d2d3-a968-44dd-a692-9e30930aa381';

/** The quorum disk's key in lab.yaml. */
export const QUORUM_DISK_NAME = 'quorum';

/**
 * The cookbook's two shared disks, with their default sizes and devices.
 * This is a Map because a disk may be named `constructor`.
 */
export const DEFAULT_SHARED_DISKS: ReadonlyMap<string, { bytes: number; letter: string }> = new Map([
  [QUORUM_DISK_NAME, { bytes: 10 * 1024 ** 2, letter: 'b' }],
  ['shared', { bytes: 10 * 1024 ** 3, letter: 'c' }],
]);

/** The last letters of the device names available to shared disks, in allocation order. */
const DEVICE_LETTERS = Array.from('bcdefghijklmnopqrstuvwxyz');

/** Returns the last letter of a device name: `c` for both xvdc and vdc. The prefix depends on the hypervisor. */
export const getDeviceLetter = (device: string): string => device.slice(-1);

/** The inputs to a lab besides lab.yaml: state discovered on the hosts, and command-line overrides. */
export interface DiscoveredLabState {
  /** The lab's existing guests, which keep their node IDs, IP addresses and MAC addresses. */
  readonly existing?: ExistingGuests;
  /** Each existing guest's current host, which can differ from lab.yaml after `lab move`. */
  readonly places?: ReadonlyMap<string, HostName>;
  readonly hypervisor?: string;
  /** The toolstack installed on the host. `toolstack` in lab.yaml overrides it. */
  readonly toolstack?: string;
  /** See `Lab`. */
  readonly hasSharedHosts?: true;
  /** Whether one of the user's hosts is a Xen dom0. */
  readonly hasDom0?: boolean;
  /**
   * The machine on which lab creates sandbox hosts. These start without a bridge, so lab creates one even if
   * lab.yaml specifies it by name.
   */
  readonly machine?: SandboxMachine;
  /** The number of sandbox hosts. Undefined until the existing ones have been counted. */
  readonly hosts?: number;
  /** The value of `--name`, which overrides `name` in lab.yaml. */
  readonly name?: string;
  /** The value of `--host`, which overrides `host` in lab.yaml. */
  readonly at?: string;
  /** Each host's address in the lab's subnet, keyed by host name. */
  readonly addresses?: ReadonlyMap<HostName, string>;
}

/**
 * Returns the hosts listed under `hosts` in lab.yaml. Failing that, `--hosts` yields host1, host2 … at the subnet's
 * first addresses. The default is a single host.
 * @param host - the settings common to all hosts
 */
export function resolveLabHosts(
  { host: configuredHost, hosts: configuredHosts, network: { subnet, address } }: LabSpec,
  host: LabHost,
  { hosts: count = 1, at = configuredHost, addresses = new Map() }: DiscoveredLabState,
): Lab['hosts'] {
  const userHosts = Object.entries(configuredHosts ?? {}).map(([name, values]) => {
    return { ...host, name, ...values, address: addresses.get(name) };
  });
  const sandboxHosts = Array.from({ length: count }, (_, n) => {
    return { ...host, name: `${host.name}${n + 1}`, at, address: numberToIpv4(subnet.network + n + 1) };
  });
  const single = { ...host, at, address: address ?? addresses.get(host.name) };
  let hosts: readonly LabHost[] = [];
  if (configuredHosts) hosts = userHosts;
  else if (count > 1) hosts = sandboxHosts;
  const [first = single, ...others] = hosts;
  return [first, ...others];
}

/**
 * Builds the fully resolved lab.
 * @param spec - must have passed `validateLabSpec`
 */
export function resolveLabFromSpec(
  spec: LabSpec,
  hosts: Lab['hosts'],
  guestCapabilities: GuestCapabilities,
  untrusted: DiscoveredLabState,
): Omit<Lab, 'source' | 'getFile' | 'mounts'> {
  // Guest locations are reported by the hosts. A compromised host could report `local` to make lab modify the local
  // machine, so ignore any location that is not one of the lab's hosts.
  const places = [...(untrusted.places ?? [])].filter(([, place]) => hosts.some((host) => host.name === place));
  const discovered = { ...untrusted, places: new Map(places) };
  const { name, image, annotate, fencing, hypervisor, toolstack, system } = spec;
  const [host] = hosts;
  const ownsHosts = discovered.machine !== undefined;
  const disks = resolveDisks(spec.disks, host.disks, (disk) => getPathInImageDirectory(image.path, `${disk}.dsk`));
  const baseImage = resolveBaseImage(spec);
  const resolveNetwork = ({ path: _, subnet, bridge, internet, ...otherValues }: NetworkSpec): Network => ({
    ...otherValues,
    subnet: formatSubnet(subnet),
    prefix: subnet.prefix,
    bridge: bridge ?? host.bridge ?? getManagedBridgeName(subnet),
    made:
      host.bridge === undefined && (bridge === undefined || ownsHosts)
        ? { internet: internet && !host.hasPrivateBridges }
        : undefined,
  });
  const network = resolveNetwork(spec.network);
  return {
    name,
    firstHost: host,
    hosts,
    machine: discovered.machine,
    directory: spec.directory,
    hypervisor,
    toolstack,
    system,
    hasSharedHosts: discovered.hasSharedHosts === true,
    ownsHosts,
    guestCapabilities,
    guests: resolveGuests(spec, hosts, { disks, image: baseImage }, discovered),
    image: baseImage,
    archive: { mirror: spec.mirror, proxy: spec.proxy },
    disks,
    ...resolveStorage(spec, disks, guestCapabilities),
    network,
    networks: [network, ...spec.otherNetworks.map(resolveNetwork)],
    fencing,
    cluster: resolveCluster(spec, disks, hosts),
    dom0Cluster: resolveDom0Cluster(spec),
    existing: Object.keys(spec.guests).filter((name) => discovered.existing?.has(name)),
    leaving: resolveRemovedGuests(spec, host, discovered),
    annotate,
  };
}

function resolveBaseImage({ name, image, setup, disabledServices }: LabSpec): Image {
  const { size: bytes, ...imageValues } = image;
  return {
    ...imageValues,
    bytes,
    packages: setup.packages.filter((entry) => !isPackageFile(entry)),
    disabledServices,
    suffix: '',
    uuid: image.uuid ?? v5(`${name}/Default`, UUID_NAMESPACE),
  };
}

/**
 * Resolves shared storage: a host directory for guests without disks, otherwise a GFS2 filesystem. The filesystem
 * defaults to the disk named `shared`, if there is one.
 */
function resolveStorage(
  { name, storage }: LabSpec,
  disks: readonly Disk[],
  { hasDisks }: GuestCapabilities,
): Pick<Lab, 'storage' | 'sharedDirectory'> {
  if (storage === 'none') return {};
  const { disk: diskName = 'shared', directory = '/shared' } = storage ?? {};
  if (!hasDisks) return { sharedDirectory: directory };
  const disk = disks.find((candidate) => candidate.name === diskName);
  return disk ? { storage: { disk, directory, table: `${name}:${diskName}` }, sharedDirectory: directory } : {};
}

function resolveCluster(
  { cluster, hasQuorumDisk }: LabSpec,
  disks: readonly Disk[],
  hosts: Lab['hosts'],
): Lab['cluster'] {
  // Set even if the quorum disk is used only by a fence device (drivers/driver-selection.ts).
  const tieBreaker = hasQuorumDisk ? disks.find(({ name }) => name === QUORUM_DISK_NAME) : undefined;
  const token = cluster.token ?? hosts[0].token;
  return { ...cluster, token, perFurtherNode: hosts[0].perFurtherNode ?? defaultTokenCoefficientMs, tieBreaker };
}

/**
 * The dom0 cluster's default name includes the lab name, because cluster names must be unique on a network.
 * cluster.conf allows 16 characters.
 */
function resolveDom0Cluster({ name, dom0Cluster = {} }: LabSpec): Lab['dom0Cluster'] {
  const suffix = '-dom0';
  if (dom0Cluster === 'none') return 'none';
  const { name: clusterName = `${name.slice(0, 16 - suffix.length)}${suffix}`, node } = dom0Cluster;
  return { name: clusterName, node };
}

function resolveGuests(
  { name: lab, guests, image: { path }, network }: LabSpec,
  hosts: Lab['hosts'],
  shared: Pick<Lab, 'disks' | 'image'>,
  { existing = new Map(), places }: DiscoveredLabState,
): Guest[] {
  const macs = assignMacAddresses(Object.keys(guests), network.mac, existing);
  const letters = shared.disks.map(({ device }) => getDeviceLetter(device));
  // `validateLabSpec` guarantees that the values asserted below are defined.
  return Object.entries(guests).map(([name, guest], n) => ({
    name,
    host: places?.get(name) ?? guest.host ?? (hosts[n % hosts.length] ?? hosts[0]).name,
    memoryMiB: guest.memory,
    vcpus: guest.vcpus,
    address: assertDefined(guest.address, `${name}'s IP address`),
    uuid: guest.uuid ?? v5(`${lab}/${name}`, UUID_NAMESPACE),
    mac: assertDefined(macs[n], `${name}'s MAC address`),
    nodeId: assertDefined(guest.nodeId, `${name}'s node ID`),
    cluster: guest.cluster,
    ...getGuestPaths(name, path, hosts[0]),
    ...(guest.disk && { disk: guest.disk.device }),
    disks: resolveDisks(
      guest.disks,
      hosts[0].disks,
      (disk) => getGuestDataDiskPath(path, name, disk),
      guest.cluster ? letters : [],
    ),
    image: resolveGuestImage(shared.image, guest.image?.install),
  }));
}

/** Resolves a guest's image. A per-guest image is stored next to the base image and has the same size. */
function resolveGuestImage(baseImage: Image, install = baseImage.install): Image {
  if (isDeepStrictEqual(install, baseImage.install)) return baseImage;
  return {
    ...baseImage,
    install,
    suffix: `_${getVariantName(install)}`,
    path: getImageVariantPath(baseImage.path, install),
  };
}

/** Returns the path of a per-guest image, such as /guests/default_trixie.img. */
export const getImageVariantPath = (baseImage: string, install: ImageInstallMethod): string =>
  baseImage.replace(/(\.[^./]*)?$/, `_${getVariantName(install)}$1`);

function getVariantName(install: ImageInstallMethod): string {
  if ('suite' in install) return install.suite;
  if ('sha256' in install) return install.sha256.slice(0, 8);
  return install.by === 'oci' ? hash('sha256', install.from).slice(0, 8) : install.by;
}

function resolveRemovedGuests(
  { guests, image }: LabSpec,
  host: LabHost,
  { existing = new Map(), places }: DiscoveredLabState,
): RemovedGuest[] {
  const removed = [...existing].filter(([name]) => !Object.hasOwn(guests, name));
  return removed.map(([name, identity]) => {
    return { name, host: places?.get(name) ?? host.name, ...identity, ...getGuestPaths(name, image.path, host) };
  });
}

const getGuestPaths = (name: string, image: string, { domainFiles }: LabHost) => ({
  disk: getPathInImageDirectory(image, `${name}.img`),
  domainFile: `${domainFiles}/${name}`,
});

/**
 * Assigns each disk a device name: the one in lab.yaml, else the cookbook's default for that shared disk, else the
 * first free one.
 * @param prefix - the device name prefix, xvd or vd
 * @param sharedLetters - the letters used by shared disks; pass this only when resolving per-guest disks
 */
function resolveDisks(
  disks: LabSpec['disks'],
  prefix: string,
  getPath: (name: string) => string,
  sharedLetters?: readonly string[],
): Disk[] {
  const entries = Object.entries(disks);
  const configuredLetters = entries.flatMap(([, { target }]) => (target === undefined ? [] : getDeviceLetter(target)));
  const getDefaultLetter = (name: string) => {
    const letter = sharedLetters ? undefined : DEFAULT_SHARED_DISKS.get(name)?.letter;
    return letter === undefined || configuredLetters.includes(letter) ? undefined : letter;
  };
  const used = [...(sharedLetters ?? []), ...configuredLetters, ...entries.map(([name]) => getDefaultLetter(name))];
  const free = DEVICE_LETTERS.filter((letter) => !used.includes(letter));
  const nextFree = () => assertDefined(free.shift(), 'a free letter');
  const resolved = entries.map(([name, { size, device, target }]) => ({
    name,
    path: device ?? getPath(name),
    bytes:
      device === undefined
        ? assertDefined(size ?? DEFAULT_SHARED_DISKS.get(name)?.bytes, `the size of ${name}`)
        : undefined,
    device: `${prefix}${target === undefined ? (getDefaultLetter(name) ?? nextFree()) : getDeviceLetter(target)}`,
  }));
  const sorted = resolved.sort((a, b) => (a.device < b.device ? -1 : 1));
  if (prefix === 'xvd') return sorted;
  // A KVM guest's kernel names the disks itself, consecutively: vdb, vdc …
  const letters = DEVICE_LETTERS.slice(sharedLetters?.length);
  return sorted.map((disk, n) => ({ ...disk, device: `vd${assertDefined(letters[n], 'a free letter')}` }));
}

/** Names the bridge that lab creates for a subnet: lab-c0a84d00 for 192.168.77.0. Labs on one subnet share it. */
const getManagedBridgeName = ({ network }: Subnet) => `lab-${network.toString(16).padStart(8, '0')}`;

/** Returns the path of a per-guest disk. Names cannot contain @, so it cannot collide with any other image. */
export const getGuestDataDiskPath = (image: string, guest: string, disk: string) =>
  getPathInImageDirectory(image, `${disk}@${guest}.dsk`);

/** Returns the path of a file next to the base image, where all of a lab's images and disks are stored. */
export const getPathInImageDirectory = (image: string, name: string): string => join(dirname(image), name);

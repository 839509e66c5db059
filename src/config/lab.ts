import { assertDefined } from '../util/assert-defined.ts';
import { invalidInput, LabError, type SourceLocation } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import { parseSubnet, type Subnet, numberToIpv4 } from './addresses.ts';
import type { ImageInstallMethod } from './schema/image.ts';
import type { LabSpec, NetworkSpec, LabConfig } from './schema/index.ts';
import type { YamlSource } from './yaml-source.ts';
import { advise, labCommand } from '../model/hint.ts';
import type { GuestCapabilities } from './guest-capabilities.ts';
import type { GuestSetup, Mount, ResourceFile, ServicesByPackage } from './guest-content.ts';

export type { ImageInstallMethod };

/** The YAML used when there is no lab.yaml, and the name it has in messages. */
export const DEFAULT_LAB_SOURCE = ['guests: {molly: {}, frederick: {}}', 'the default lab'] as const;

/** A lab.yaml that matches the schema. */
export interface ParsedLabFile {
  readonly text: string;
  /** The filename to show in messages. */
  readonly file: string;
  /** Says which keys are set, and where. */
  readonly yaml: YamlSource;
  readonly config: LabConfig;
}

/** The keys that are copied from lab.yaml unchanged. They are documented in schema/. */
type PassThroughKey = 'name' | 'directory' | 'hypervisor' | 'toolstack' | 'system' | 'fencing' | 'annotate';

/**
 * A fully resolved lab: the settings in lab.yaml plus derived values such as IP addresses, MAC addresses and UUIDs.
 * Built by labs/parse-lab.ts.
 */
export interface Lab extends Pick<LabSpec, PassThroughKey> {
  /** The host on which keys and images are created. */
  readonly firstHost: LabHost;
  /** All hosts, `firstHost` first. */
  readonly hosts: readonly [LabHost, ...LabHost[]];
  /** Whether others may use the hosts and their network, so that lab installs no packages and links no hosts. */
  readonly hasSharedHosts: boolean;
  /** Whether lab creates the hosts, so that they hold nothing but this lab. */
  readonly ownsHosts: boolean;
  /** The machine on which lab creates the hosts, if it does. */
  readonly machine?: SandboxMachine;
  readonly guestCapabilities: GuestCapabilities;
  /** The guests in lab.yaml order, which is also the order in which node IDs and addresses are assigned. */
  readonly guests: readonly Guest[];
  /** The package sources for the Debian images that lab builds. */
  readonly archive: PackageArchive;
  /** The base image. Guests are cloned from it unless they specify another. */
  readonly image: Image;
  /** The shared disks, sorted by device name. */
  readonly disks: readonly Disk[];
  /** The first network. It carries the fencing requests, and lab reaches the guests through it. */
  readonly network: Network;
  /** All networks, `network` first. Each guest has one NIC per network (networks.ts). */
  readonly networks: readonly [Network, ...Network[]];
  readonly cluster: Omit<LabSpec['cluster'], 'token' | 'tieBreaker'> & {
    /** The token timeout in milliseconds. A node that is silent for longer is declared dead. */
    readonly token: number;
    /** The milliseconds added to the token timeout for each node beyond the first two. */
    readonly perFurtherNode: number;
    /** The quorum disk, if any. It breaks the tie after an even partition, or is used by a fence device. */
    readonly tieBreaker?: Disk;
  };
  /** The GFS2 filesystem that all guests mount. */
  readonly storage?: SharedStorage;
  /** The directory that all guests share, if any. It is backed by GFS2 or by a host directory. */
  readonly sharedDirectory?: string;
  /** The local directories that are mounted in every guest. */
  readonly mounts: readonly Mount[];
  /** The `cluster.resources` file, containing either a Pacemaker `<configuration>` or commands. */
  readonly resources?: ResourceFile;
  /** The absolute paths of the client programs that run during tests (experiment/clients/). */
  readonly clients?: { readonly write?: string; readonly read: string };
  /** The dom0's single-node cluster (cman only). With `none`, the dom0 runs `fence_xvmd -LX`. */
  readonly dom0Cluster: 'none' | { readonly name: string; readonly node?: string };
  /** Names of the guests in lab.yaml that already exist. */
  readonly existing: readonly string[];
  /**
   * Existing guests that were removed from lab.yaml, recognised by the ownership markers in their domain config
   * files.
   */
  readonly leaving: readonly RemovedGuest[];
  /** The unmanaged domains and files to adopt, as names and paths from `--adopt`. */
  readonly adopt?: readonly string[];
  /** The text of lab.yaml. lab saves it on the host, so that `lab destroy` works without the file. */
  readonly source: string;
  /** Returns lab.yaml as the user wrote it. */
  readonly getFile: () => ParsedLabFile;
  /** Where lab.yaml sets `cluster.auto_tie_breaker`, for an error that only `lab up` reports. */
  readonly autoTieBreakerPlace?: SourceLocation;
}

/** A lab, scoped to the host that a step or check applies to. */
export interface LabOnHost extends Lab {
  readonly host: LabHost;
}

interface MachineLogin {
  /** The SSH destination: `hostname` or `user@hostname`. */
  readonly destination: string;
  readonly port?: number;
  /** The value of `--host` for the machine: `ssh://ada@server`. */
  readonly at: string;
  /** The name of the persistent SSH connection that later commands reuse. */
  readonly shared: string;
}

/** The machine that runs a sandbox. Each sandbox host is a container on it. */
export interface SandboxMachine {
  /** `local` for the machine running lab, otherwise the remote machine's address. */
  readonly name: HostName;
  /** The SSH connection settings. Undefined for the local machine. */
  readonly login?: MachineLogin;
  /** Whether the user is root on this machine. */
  readonly isRoot: boolean;
  /** The CPU architecture as reported by `uname -m`, such as x86_64. */
  readonly processor: string;
  /** The directory on this machine that holds the user's labs. */
  readonly state: string;
  /** The image cache directory on this machine, shared by all of the user's labs. */
  readonly cache: string;
  /** Whether images are built on this machine. If not, they are built locally and copied over. */
  readonly buildsImages: boolean;
}

/** A machine that runs guests. A lab's hosts differ only in `name`, `at` and `address`. */
export interface LabHost {
  /** The name used in messages, events and steps: its key under `hosts`, otherwise `host` (`dom0` for Xen). */
  readonly name: HostName;
  /**
   * The host's location, from `--host` or lab.yaml. Defaults to this machine if it is a Xen dom0, otherwise to a
   * sandbox.
   */
  readonly at?: string;
  /** The directory for files that must not survive a reboot: /run, or /var/run on old systems. */
  readonly runDirectory: string;
  /** Set if the host has init scripts and syslog instead of systemd and its journal. */
  readonly lacksSystemd?: true;
  /** The type of SSH key to generate on this host (ssh-keygen(1) -t). */
  readonly sshKeyType: 'ed25519' | 'rsa';
  /** Whether the host's address is assigned to the bridge itself rather than to a NIC attached to the bridge. */
  readonly addressOnBridge: boolean;
  /** The directory that holds domain config files: /etc/xen for Xen. */
  readonly domainFiles: string;
  /** The directory that holds the guests' console logs, `guest-NAME.log`. */
  readonly consoles: string;
  /** The default bridge for guests. If undefined, lab creates one. */
  readonly bridge?: string;
  /** Whether lab creates NAT-less bridges, even on a user-provided host, and leaves all other bridges alone. */
  readonly hasPrivateBridges?: true;
  /** The prefix of disk device names in the guests: xvda, xvdb … or vda, vdb … */
  readonly disks: 'xvd' | 'vd';
  /** The host's address in the lab's subnet, from lab.yaml or detected on the host. Undefined if unknown. */
  readonly address?: string;
  /** The default token timeout in milliseconds. */
  readonly token: number;
  /** The milliseconds added to the token timeout per node beyond the first two. The default is in token-timeout.ts. */
  readonly perFurtherNode?: number;
}

export interface Guest {
  /** The guest's name, which is also used for its domain, domain config file and cluster node. */
  readonly name: string;
  readonly host: HostName;
  readonly memoryMiB: number;
  readonly vcpus: number;
  readonly address: string;
  /** The UUID from lab.yaml. By default, it is derived from the lab and guest names. */
  readonly uuid: string;
  /** The MAC address, assigned sequentially from network.mac. An existing guest keeps its address. */
  readonly mac: string;
  /** The cluster node ID, starting at 1. */
  readonly nodeId: number;
  /** Whether the guest is a cluster node (nodes.ts). */
  readonly cluster: boolean;
  /** The root disk's path on the host: an image (/guests/molly.img) or a block device. */
  readonly disk: string;
  /** Additional disks attached to this guest only. */
  readonly disks: readonly Disk[];
  /** The image that the guest is cloned from, usually the base image. */
  readonly image: Image;
  /** The path of the guest's domain config file, such as /etc/xen/molly for Xen. */
  readonly domainFile: string;
  /** The common setup followed by this guest's setup. Undefined if both are empty. */
  readonly setup?: GuestSetup;
}

/** A guest that is no longer in lab.yaml, with the values that lab needs to remove it. */
export type RemovedGuest = Pick<
  Guest,
  'name' | 'host' | 'address' | 'mac' | 'nodeId' | 'cluster' | 'disk' | 'domainFile'
>;

/** The package sources for Debian images. The URLs appear in the plan, so they never contain passwords. */
export interface PackageArchive {
  /** Defaults to deb.debian.org. */
  readonly mirror?: string;
  /** If undefined, image builds use the host's apt proxy and guests use no proxy. */
  readonly proxy?: string;
}

/** An OS image. The settings that come from lab.yaml are documented in schema/. */
export type Image = Omit<LabSpec['image'], 'size' | 'uuid'> & {
  readonly bytes: number;
  /** Extra packages to include: `setup.packages` from lab.yaml, excluding local files. */
  readonly packages: readonly string[];
  /** See `GuestSetup`. */
  readonly disabledServices?: ServicesByPackage;
  /** Appended to names derived from this image, such as `_trixie`. Empty for the base image. */
  readonly suffix: string;
  /** The UUID of the `Default` domain, which is never started. */
  readonly uuid: string;
};

/** A disk other than a guest's root disk. */
export interface Disk {
  readonly name: string;
  /** The path on the host: a file next to the base image (/guests/quorum.dsk) or a block device. */
  readonly path: string;
  /** The size of the file. Undefined for a block device. */
  readonly bytes?: number;
  /** The device name in the guests: xvdb, xvdc … or vdb, vdc … */
  readonly device: string;
}

/** A network. The settings that come from lab.yaml are documented in schema/. */
export type Network = Omit<NetworkSpec, 'path' | 'subnet' | 'internet'> & {
  readonly bridge: string;
  /** Set if lab creates the bridge. With `internet`, guests reach other networks through NAT on the host. */
  readonly made?: { readonly internet: boolean };
  /** The guests' subnet, such as 192.168.77.0/24. */
  readonly subnet: string;
  readonly prefix: number;
};

/** The shared GFS2 filesystem. */
export interface SharedStorage {
  readonly disk: Disk;
  /** The mount point in the guests, such as /shared. */
  readonly directory: string;
  /** The mkfs.gfs2(8) lock table name, such as `lolcats:shared`. */
  readonly table: string;
}

/** Returns the host's address on one of the lab's networks, or undefined if it is not known yet. */
export const getHostAddressInNetwork = (
  lab: Pick<LabOnHost, 'host' | 'network'>,
  network: Network,
): string | undefined => (network === lab.network ? lab.host.address : network.address);

/** Checks whether lab creates a network's bridge. It never does so on a user-provided KVM host. */
export const isBridgeManaged = ({ hasSharedHosts, firstHost }: Lab, { made }: Network): boolean =>
  made !== undefined && (!hasSharedHosts || firstHost.hasPrivateBridges === true);

/** Returns the host's address on a network that lab creates. Defaults to the subnet's first address. */
export const getHostAddressOrDefault = (lab: Pick<LabOnHost, 'host' | 'network'>, network = lab.network): string =>
  getHostAddressInNetwork(lab, network) ?? numberToIpv4((parseSubnet(network.subnet) as Subnet).network + 1);

/** Lists the base image followed by any per-guest images. */
export function listLabImages({ image, guests }: Pick<Lab, 'image' | 'guests'>): readonly Image[] {
  return [...new Map([image, ...guests.map((guest) => guest.image)].map((entry) => [entry.path, entry])).values()];
}

export const getTotalGuestMemoryMiB = ({ guests }: Pick<Lab, 'guests'>) =>
  guests.reduce((sum, guest) => sum + guest.memoryMiB, 0);

/** Scopes a lab to the host that a step or check applies to, by default the first host. */
export const scopeLabToHost = <L extends Lab>(lab: L, name: HostName = lab.firstHost.name): L & LabOnHost => ({
  ...lab,
  host: lab.hosts.find((host) => host.name === name) ?? lab.firstHost,
});

/**
 * Returns the guest through which the cluster is queried and configured. Prefers an existing guest, where the
 * cluster may already be running.
 */
export const getPrimaryGuest = ({ guests, existing }: Lab): Guest =>
  guests.find(({ name }) => existing.includes(name)) ?? assertDefined(guests[0], 'the first guest');

export const isDevicePath = (path: string): boolean => path.startsWith('/dev/');

/** Returns the host on which a guest's disks are created: the first host if the image directory is shared. */
export const getGuestDiskHost = ({ hosts, image }: Lab, guest: Pick<Guest, 'host' | 'disk'>): HostName =>
  image.shared && !isDevicePath(guest.disk) ? hosts[0].name : guest.host;

/** Stands in for the address of a host that is not responding. */
export const addressPlaceholder = 'ADDRESS';

/** The libvirt URI for local connections on a host. */
export const libvirtUri = 'qemu:///system';

/** Returns the URI at which other hosts reach this host's libvirt: qemu+ssh://root@192.168.77.2/system. */
export const getRemoteLibvirtUri = ({ address = addressPlaceholder }: LabHost) =>
  libvirtUri.replace('://', `+ssh://root@${address}`);

/** In a multi-host sandbox, the NIC that links to `host2` is named `to-host2`. */
export const hostLinkNicPrefix = 'to-';

/** Checks whether lab.yaml adds guests to an existing lab. */
export const hasNewGuests = ({ guests, existing }: Lab): boolean =>
  existing.length > 0 && guests.some(({ name }) => !existing.includes(name));

/**
 * Looks up a guest by a user-supplied name.
 * @param noun - what the error message calls the guest
 * @throws InvalidInputError if there is no such guest
 */
export function getGuestByName({ guests, name: lab }: Lab, name = '', noun: 'guest' | 'node' = 'guest'): Guest {
  const guest = guests.find((candidate) => candidate.name === name);
  if (guest) return guest;
  throw invalidInput(
    'GUEST',
    `found "${name}", expected a ${noun} in ${lab}: ${guests.map((candidate) => candidate.name).join(', ')}`,
  );
}

/**
 * Looks up a host in a multi-host lab by a user-supplied name.
 * @throws InvalidInputError if there is no such host
 * @throws LabError if the lab has only one host
 */
export function getHostByName({ hosts }: Lab, name: string): LabHost {
  if (hosts.length === 1)
    throw new LabError(
      'this lab has only one host',
      advise('to create two sandbox hosts, run: ', labCommand('up', '--hosts', '2')),
    );
  const host = hosts.find((candidate) => candidate.name === name);
  if (host) return host;
  const names = hosts.map((candidate) => candidate.name).join(', ');
  throw invalidInput('HOST', `unknown host "${name}"; available hosts: ${names}`);
}

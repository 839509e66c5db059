import { findFreeAddresses, isInSubnet, formatSubnet } from './addresses.ts';
import type { LabHost } from './lab.ts';
import {
  getPathInImageDirectory,
  DEFAULT_SHARED_DISKS,
  getDeviceLetter,
  getGuestDataDiskPath,
  QUORUM_DISK_NAME,
  getImageVariantPath,
} from './resolve-lab.ts';
import type { ConfigError } from './config-errors.ts';
import { validateHostConfig } from './validate-hosts.ts';
import type { LabSpec } from './schema/index.ts';
import { validateNetworks, listReservedAddresses } from './networks.ts';
import { toGuestHostname, filterConfigToNodes } from './nodes.ts';
import { pluralize } from '../util/text.ts';
import { MiB } from './sizes.ts';
import { type Hint, advise, labUp } from '../model/hint.ts';

/* Cross-field validation of lab.yaml. Individual values are validated in schema/values.ts. */

type ConfigErrors = Generator<ConfigError>;

/**
 * Applies the validation rules common to all labs. Drivers add their own.
 * @param hosts - the hosts, if already known
 */
export function* validateLabSpec(spec: LabSpec, hosts: readonly LabHost[] = []): ConfigErrors {
  yield* validateHostConfig(spec, hosts);
  if (Object.keys(filterConfigToNodes(spec).guests).length === 0)
    yield {
      path: ['guests'],
      at: 'key',
      message: 'at least one guest must be a cluster node, but every guest has "cluster: false"',
    };
  if (spec.hasQuorumDisk) yield* validateQuorumDisk(filterConfigToNodes(spec));
  for (const key of ['uuid', 'nodeId'] as const) yield* validateUnique(listGuestValues(spec, key));
  for (const validate of [
    validateHostnames,
    validateDisks,
    validateNetworks,
    validateAddresses,
    validateMacRange,
    validateDistinctPaths,
  ])
    yield* validate(spec);
}

/** A value in lab.yaml that must be unique, such as a guest's address. */
interface UniqueValue extends Pick<ConfigError, 'path' | 'at'> {
  readonly owner: string;
  readonly value: string | number | undefined;
  /** How the value appears in messages. Defaults to `value`. */
  readonly label?: string;
}

/** Yields an error for each duplicate value. */
function* validateUnique(values: readonly UniqueValue[], hint?: Hint): ConfigErrors {
  const owners = new Map<UniqueValue['value'], string>();
  for (const { owner, path, at, value, label } of values) {
    if (value === undefined) continue;
    const other = owners.get(value);
    if (other !== undefined) yield { path, at, message: `${label ?? value} is already used by ${other}`, hint };
    owners.set(value, owner);
  }
}

/**
 * qdiskd: "The minimum size of the block device is 10 Megabytes" (Red Hat Cluster Suite). sbd needs a tenth of
 * that.
 */
const minQuorumDiskBytes = 10 * MiB;

/**
 * Applies when the tiebreaker or a fence device uses the quorum disk: the disk must exist and serve no other
 * purpose. A tiebreaker also requires an even number of nodes.
 */
function* validateQuorumDisk({ disks, guests, storage, cluster }: LabSpec): ConfigErrors {
  const path = ['cluster', 'tieBreaker'];
  const count = Object.keys(guests).length;
  if (cluster.tieBreaker !== 'none' && count % 2 === 1) {
    const message = `"quorum-disk" requires an even number of nodes, but the cluster has ${count}`;
    const hint = 'remove cluster.tieBreaker; a cluster with an odd number of nodes cannot split into equal halves';
    yield { path, message, hint };
  }
  if (!Object.hasOwn(disks, QUORUM_DISK_NAME)) {
    const hint = `to add the disk, set disks.${QUORUM_DISK_NAME} to {size: 10M} in lab.yaml`;
    const isTieBreaker = cluster.tieBreaker !== 'none';
    const subject = isTieBreaker ? 'tiebreaker' : 'fence device';
    const message = `this ${subject} requires a shared disk named "${QUORUM_DISK_NAME}"`;
    yield { path: isTieBreaker ? path : ['fencing', 'device'], message, hint };
  } else if ((disks[QUORUM_DISK_NAME]?.size ?? minQuorumDiskBytes) < minQuorumDiskBytes)
    yield {
      path: ['disks', QUORUM_DISK_NAME, 'size'],
      expected: `at least ${minQuorumDiskBytes / MiB}M for a quorum disk`,
    };
  if (storage !== undefined && storage !== 'none' && storage.disk === QUORUM_DISK_NAME)
    yield { path: ['storage', 'disk'], message: 'the quorum disk cannot also hold the shared filesystem' };
}

const listGuestValues = ({ guests }: LabSpec, key: 'uuid' | 'nodeId' | 'address'): readonly UniqueValue[] =>
  Object.entries(guests).map(([owner, guest]) => ({ owner, path: ['guests', owner, key], value: guest[key] }));

/** Hostnames must be unique, ignoring case. */
function* validateHostnames({ guests }: LabSpec): ConfigErrors {
  const hostNames = Object.keys(guests).map((owner): UniqueValue => {
    const value = toGuestHostname(owner).toLowerCase();
    return { owner, path: ['guests', owner], at: 'key', value, label: `hostname ${value}` };
  });
  yield* validateUnique(hostNames, 'hostnames are case-insensitive, and underscores in guest names become hyphens');
}

/** Each disk needs either a size or a block device, and there must be enough device letters. */
function* validateDisks({ disks: shared, guests }: LabSpec): ConfigErrors {
  const devices = Object.entries(shared).map(([owner, { target }]) => {
    return {
      owner: `disk "${owner}"`,
      path: ['disks', owner, 'target'],
      value: target && getDeviceLetter(target),
      label: target,
    };
  });
  yield* validateUnique(devices);
  for (const [name, disk] of Object.entries(shared))
    yield* validateDiskSize(['disks', name, 'size'], disk, DEFAULT_SHARED_DISKS.get(name)?.bytes);
  for (const [guest, { disks: guestDisks }] of Object.entries(guests)) {
    const path = ['guests', guest, 'disks'];
    const count = devices.length + Object.keys(guestDisks).length;
    if (count > 25)
      yield { path, message: `this guest has ${count} disks, including shared disks, but the limit is 25` };
    for (const [name, disk] of Object.entries(guestDisks)) yield* validateDiskSize([...path, name, 'size'], disk);
  }
}

function* validateDiskSize(
  path: readonly string[],
  { size, device }: LabSpec['disks'][string],
  defaultSize?: number,
): ConfigErrors {
  if (size !== undefined && device !== undefined)
    yield { path, message: 'cannot be combined with "device", because the block device determines the size' };
  if ((size ?? device ?? defaultSize) === undefined)
    yield { path, expected: 'a size such as 10G (required unless "device" is set)' };
}

/** Addresses must be unique and within the subnet, and the subnet must have room for all guests. */
function* validateAddresses(spec: LabSpec): ConfigErrors {
  const { guests, hostAddresses } = spec;
  const { subnet, path: networkPath } = spec.network;
  // The host may be the gateway, so do not report its address as a duplicate.
  const others = listReservedAddresses(spec).filter((address) => !hostAddresses.includes(address));
  const assigned: readonly UniqueValue[] = [
    ...hostAddresses.map((value) => ({ owner: 'the host', path: [...networkPath, 'address'], value })),
    ...listGuestValues(spec, 'address'),
  ];
  for (const { path, value } of assigned)
    if (value !== undefined && !isInSubnet(subnet, String(value)))
      yield { path, expected: `a usable address in ${formatSubnet(subnet)}` };
  const reserved = others.map((value) => ({
    owner: 'a gateway, or by the host on another network',
    path: networkPath,
    value,
  }));
  yield* validateUnique([...reserved, ...assigned]);
  const count = Object.keys(guests).length;
  const available = findFreeAddresses(subnet, [...hostAddresses, ...others], count).length;
  if (available < count) {
    const capacity = pluralize(available, 'guest');
    const message = `${formatSubnet(subnet)} has addresses for only ${capacity}, but the lab has ${count}`;
    yield { path: [...networkPath, 'subnet'], message };
  } else if (Object.values(guests).some(({ address }) => address === undefined)) {
    const message =
      'not enough free addresses, because some are still assigned to guests that were removed from lab.yaml';
    const hint = advise(
      'to delete the old guests first, temporarily remove the new ones from lab.yaml and run: ',
      labUp,
    );
    yield { path: [...networkPath, 'subnet'], message, hint };
  }
}

/** Only the last three bytes of a MAC address are incremented, because the first three identify the vendor. */
function* validateMacRange({ guests, network: { mac, path } }: LabSpec): ConfigErrors {
  const count = Object.keys(guests).length;
  if (Number.parseInt(mac.replaceAll(':', '').slice(6), 16) + count > 0xffffff)
    yield {
      path: [...path, 'mac'],
      message: `too few MAC addresses remain after ${mac} for ${pluralize(count, 'guest')}; choose a lower address`,
    };
}

/** No file or block device may be used for two purposes. */
function* validateDistinctPaths({ guests, disks, image, fencing }: LabSpec): ConfigErrors {
  const claim = (owner: string, value: string, ...path: readonly string[]) => ({ owner, value, path });
  const variantPaths = new Set(
    Object.values(guests).flatMap((guest) => (guest.image ? getImageVariantPath(image.path, guest.image.install) : [])),
  );
  const all = [
    claim('the base image', image.path, 'image', 'path'),
    ...[...variantPaths].map((path) => claim('another OS image', path, 'image', 'path')),
    ...Object.entries(guests).flatMap(([name, { disk, disks: guestDisks }]) => [
      claim(`${name}'s disk image`, disk?.device ?? getPathInImageDirectory(image.path, `${name}.img`), 'guests', name),
      // This is the Xen path. With libvirt, domain config files are kept in a dedicated directory.
      claim(`${name}'s domain config file`, `/etc/xen/${name}`, 'guests', name),
      ...Object.entries(guestDisks).map(([disk, { device = getGuestDataDiskPath(image.path, name, disk) }]) =>
        claim(`${name}'s disk ${disk}`, device, 'guests', name, 'disks', disk),
      ),
    ]),
    ...Object.entries(disks).map(([name, { device = getPathInImageDirectory(image.path, `${name}.dsk`) }]) =>
      claim(`shared disk ${name}`, device, 'disks', name),
    ),
    claim('the fencing key', fencing.key, 'fencing', 'key'),
  ];
  yield* validateUnique(all);
}

import { hash } from 'node:crypto';
import type { DiskSpec } from '../../formats/disk-spec.ts';
import type { DomainFacts } from '../../formats/domain-facts.ts';
import type { DomainXmlEdits } from '../../formats/domain-xml.ts';
import type { Disk, Guest, Lab } from '../../config/lab.ts';
import { listGuestNics } from '../../config/networks.ts';
import { listGuestDataDisks } from '../../config/nodes.ts';
import { UnmanagedObjectError } from '../../model/errors.ts';
import { advise, verbatim } from '../../model/hint.ts';

/** A virtio disk's serial number is limited to 20 characters (VIRTIO_BLK_ID_BYTES). */
const maxSerialLength = 20;

/**
 * Lists a guest's disks, root disk first. udev creates /dev/disk/by-id/virtio-SERIAL from each serial number. Xen
 * disks have no serial numbers.
 */
function listDiskSpecs(lab: Lab, guest: Guest): readonly DiskSpec[] {
  const prefix = lab.firstHost.disks;
  const dataDisks = listGuestDataDisks(lab, guest);
  const getSerial = (disk: Disk) => {
    const { name } = disk;
    if (dataDisks.find((other) => other.name === name) === disk && name.length <= maxSerialLength) return name;
    // The name is too long or clashes with a shared disk. Disk names never contain underscores.
    const digest = hash('sha256', `${name} ${lab.disks.includes(disk) ? 'shared' : 'own'}`).slice(0, 6);
    return `${name.slice(0, maxSerialLength - 7)}_${digest}`;
  };
  const rootSerial = dataDisks.some(({ name }) => name === 'system') ? 'system_disk' : 'system';
  const disks = [
    { path: guest.disk, device: `${prefix}a`, serial: rootSerial },
    ...dataDisks.map((disk) => ({ ...disk, shared: lab.disks.includes(disk), serial: getSerial(disk) })),
  ];
  const hasSerials = prefix === 'vd' && lab.guestCapabilities.hasDisks;
  return hasSerials ? disks : disks.map((disk) => ({ ...disk, serial: undefined }));
}

export const buildGuestHardware = (lab: Lab, guest: Guest) =>
  ({
    name: guest.name,
    uuid: guest.uuid,
    maxmem: guest.memoryMiB,
    memory: guest.memoryMiB,
    vcpus: guest.vcpus,
    disks: listDiskSpecs(lab, guest),
    vifs: listGuestNics(lab, guest).map(({ mac, network: { bridge } }) => ({ mac, bridge })),
  }) satisfies DomainXmlEdits;

/**
 * Serialises a guest's memory, CPUs, NICs, bridges and disks: `memory=512M vcpus=1 cards=1 bridges=br0
 * vda=/guests/molly.img`. This record is stored in the domain's ownership marker, so that later runs only update
 * what has changed in lab.yaml.
 */
export const serializeGuestHardware = (lab: Lab, guest: Guest): string => {
  const { memory, vcpus, vifs, disks } = buildGuestHardware(lab, guest);
  const paths = disks.map(({ device, path }) => `${device}=${path}`);
  const nics = `cards=${vifs.length} bridges=${vifs.map(({ bridge }) => bridge).join(',')}`;
  return [`memory=${memory}M`, `vcpus=${vcpus}`, nics, ...paths].join(' ');
};

const parseHardwareRecord = (record: string) =>
  new Map(record.split(' ').map((value) => value.split('=') as [string, string]));

/**
 * Returns the values that have changed in lab.yaml since the domain was configured.
 * @param record - the result of `serializeGuestHardware` at that time; additions, such as a new disk, are ignored
 */
export function diffHardwareRecord(record: string, lab: Lab, guest: Guest): ReadonlyMap<string, string> {
  const before = parseHardwareRecord(record);
  return new Map(
    [...parseHardwareRecord(serializeGuestHardware(lab, guest))].filter(
      ([name, value]) => (before.get(name) ?? value) !== value,
    ),
  );
}

/**
 * Finds the first disk that was attached in place of one of lab's, for example by `virsh blockcopy --pivot` or
 * `virsh snapshot-create-as --disk-only`. After the latter, the guest writes to an overlay that becomes invalid as
 * soon as lab's image changes.
 */
export function findReplacedDisk(lab: Lab, guest: Guest, domain: DomainFacts | undefined) {
  // A domain without this lab's marker is about to be adopted, so its disks are expected to differ.
  if (domain?.mark?.lab !== lab.name) return undefined;
  const before = parseHardwareRecord(domain.mark.given);
  return domain.disks.find(({ device, path }) => before.has(device) && before.get(device) !== path);
}

/**
 * Returns the values to set on a managed domain. The UUID and NICs are always set, because lab cannot use the guest
 * without them. Other values are only set if they changed in lab.yaml, so edits made through libvirt survive.
 * @param record - the `serializeGuestHardware` result stored in the domain's ownership marker
 * @throws UnmanagedObjectError if a manually attached disk has the device name that lab.yaml assigns to a new disk
 */
export function buildHardwareUpdate(lab: Lab, guest: Guest, domain: DomainFacts, record: string): DomainXmlEdits {
  const { memory, maxmem, vcpus, disks, ...alwaysSet } = buildGuestHardware(lab, guest);
  const before = parseHardwareRecord(record);
  const changed = diffHardwareRecord(record, lab, guest);
  const desired = disks.filter(({ device, path }) => {
    const present = domain.disks.find((disk) => disk.device === device);
    if (present && present.path !== path && !before.has(device))
      throw new UnmanagedObjectError(
        `domain ${guest.name} already has a disk at ${device} that was not attached by lab: ${present.path}`,
        advise(
          'to give that disk a device name that lab.yaml does not use, run: ',
          verbatim(`virsh edit ${guest.name}`),
        ),
      );
    // Leave manually replaced disks alone.
    return present === undefined || present.path === before.get(device);
  });
  const removed = domain.disks.filter(
    ({ device, path }) => before.get(device) === path && !disks.some((disk) => disk.device === device),
  );
  return {
    ...alwaysSet,
    ...(changed.has('memory') && { memory, maxmem }),
    ...(changed.has('vcpus') && { vcpus }),
    disks: desired,
    surplus: {
      disks: removed.map(({ device }) => device),
      // The number of NICs removed from lab.yaml. It is negative, and treated as 0, if NICs were added.
      nics: Number(before.get('cards')) - alwaysSet.vifs.length,
    },
  };
}

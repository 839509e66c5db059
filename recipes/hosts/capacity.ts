import { isDevicePath, type Lab, type LabOnHost } from '../../src/config/lab.ts';
import { formatPatchedYamlLines } from '../../src/config/config-patch.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { readDiskSpace, findExistingAncestor } from '../../src/facts/machine.ts';
import { type Change, noticeChange } from '../../src/model/change.ts';
import { RefusedError } from '../../src/model/errors.ts';
import type { HostReaders, Task } from '../../src/model/step.ts';
import { getParentDirectory } from '../../src/steps/ownership.ts';
import { requireCondition, task } from '../../src/steps/task.ts';
import { advise, verbatim } from '../../src/model/hint.ts';

const mib = 1024 ** 2;
/** The assumed size of an installed image until the real one can be measured. */
const estimatedImageBytes = 1200 * mib;

/** Checks that the host has enough memory and disk space for the guests. */
export const requireMemoryAndDiskSpace = (lab: Lab): Task =>
  task({ title: 'Check memory and disk space' }, async (readers) =>
    (await Promise.all([checkFreeMemory(readers, lab), checkFreeDiskSpace(readers, lab)])).flat(),
  );

/**
 * Checks that the host would have enough memory for the guests if they were all restarted.
 * @param releasedMiB - the memory of the guests that are running now
 */
export const requireMemoryAfterRestart = (lab: Lab, releasedMiB: number): Task =>
  task({ title: 'Check memory' }, (readers) => checkFreeMemory(readers, lab, releasedMiB));

/** Checks that the guests' block devices exist. */
export function requireBlockDevices(lab: LabOnHost): Task {
  const devices = listHostBlockDevices(lab);
  const title = `Check block devices ${devices.join(', ')}`;
  return requireCondition(title, (readers) => checkBlockDevices(readers, devices));
}

/**
 * Checks that the host has enough memory to start the stopped guests.
 * @param releasedMiB - set to check for a restart of all guests, which first releases this much
 * @returns a notice if dom0 will have to shrink
 * @throws RefusedError if there is not enough memory
 */
async function checkFreeMemory(readers: HostReaders, lab: Lab, releasedMiB?: number): Promise<readonly Change[]> {
  const { host } = readers;
  const { hypervisor } = getDrivers(lab);
  const guests = lab.guests.filter((guest) => guest.host === host.name);
  const [freeMiB, spareMiB = 0, running] = await Promise.all([
    hypervisor.freeMemory(host).then((free) => free + (releasedMiB ?? 0)),
    hypervisor.spareMemory?.(host),
    Promise.all(guests.map(async (guest) => releasedMiB === undefined && hypervisor.isRunning(readers, guest))),
  ]);
  const neededMiB = guests.reduce((sum, { memoryMiB }, n) => sum + (running[n] ? 0 : memoryMiB), 0);
  const missingMiB = neededMiB - freeMiB;
  // `freeMiB` is NaN if it cannot be determined yet. The negated comparison lets that case pass.
  if (!(missingMiB > 0)) return [];
  if (missingMiB <= spareMiB)
    return [
      noticeChange(
        `${host.name}'s memory will be reduced by ${missingMiB} MiB to make room for the guests, ` +
          'and will not be restored automatically',
      ),
    ];
  const spare = spareMiB > 0 ? `, and shrinking dom0 can safely free only another ${spareMiB} MiB` : '';
  const hint = 'reduce guests.NAME.memory in lab.yaml';
  throw new RefusedError(
    `the guests need ${neededMiB} MiB of memory, but ${host.name} has only ${freeMiB} MiB free${spare}`,
    spare ? hint : `${hint}; on Xen, you can also shrink dom0 with the dom0_mem= boot option`,
  );
}

/**
 * Checks that the host has enough disk space for the images.
 * @throws RefusedError if the image directory is too full or not writable
 */
async function checkFreeDiskSpace({ host }: HostReaders, lab: Lab): Promise<readonly Change[]> {
  const directory = await findExistingAncestor(host, getParentDirectory(lab.image.path));
  const exampleLine = formatPatchedYamlLines(lab, { image: { path: '/var/lib/lab/default.img' } }).join();
  // With shared images, this directory holds the disks of every host's guests.
  const guests = lab.guests.filter((guest) => lab.image.shared || guest.host === host.name);
  const [writable, space, image, clones] = await Promise.all([
    host.read(['test', '-w', directory]),
    readDiskSpace(host, directory),
    host.stat(lab.image.path),
    Promise.all(guests.map(({ disk }) => host.stat(disk))),
  ]);
  if (writable.code !== 0)
    throw new RefusedError(
      `${directory} is not writable on ${host.name}`,
      advise('choose a different image directory in lab.yaml, for example: ', verbatim(exampleLine)),
    );
  // On XFS and btrfs, a clone shares its image's blocks and only needs space for changes.
  const bytesPerClone = /xfs|btrfs/.test(space.type) ? 64 * mib : image?.allocated || estimatedImageBytes;
  const cloneBytes = clones.filter((clone) => clone === undefined).length * bytesPerClone;
  // During the image build, this directory also holds the unpacked root filesystem, which is deleted before
  // cloning.
  const neededBytes = image?.allocated ? cloneBytes : estimatedImageBytes + Math.max(estimatedImageBytes, cloneBytes);
  // `space.free` is NaN if df(1) failed. The negated comparison lets that case pass.
  if (!(neededBytes > space.free)) return [];
  throw new RefusedError(
    `the images need up to ${Math.ceil(neededBytes / mib)} MiB in ${directory}, ` +
      `but only ${Math.floor(space.free / mib)} MiB is free`,
    advise('free up disk space, or choose a different directory in lab.yaml, for example: ', verbatim(exampleLine)),
  );
}

/** Returns the paths of the block devices that a host's guests use as disks. */
export function listHostBlockDevices({ disks, guests, host }: LabOnHost): readonly string[] {
  const hostGuests = guests.filter((guest) => guest.host === host.name);
  const otherDisks = [...disks, ...hostGuests.flatMap((guest) => guest.disks)].map(({ path }) => path);
  return [...hostGuests.map(({ disk }) => disk), ...otherDisks].filter(isDevicePath);
}

async function checkBlockDevices({ host }: HostReaders, paths: readonly string[]) {
  const stats = await Promise.all(paths.map((path) => host.stat(path)));
  const missing = paths.filter((_, n) => stats[n]?.kind !== 'block').join(', ');
  if (missing === '') return undefined;
  return {
    message: `block device not found on ${host.name}: ${missing}`,
    hint: 'create the device, or fix its path in lab.yaml',
  };
}

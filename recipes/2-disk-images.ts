import { type Disk, getGuestDiskHost, type Image, listLabImages, type LabOnHost } from '../src/config/lab.ts';
import { formatBinarySize } from '../src/config/sizes.ts';
import { $ } from '../src/model/change.ts';
import type { HostReaders } from '../src/model/step.ts';
import { chapter } from '../src/steps/chapter.ts';
import { requireSharedImageDirectory, ensureSharedStorageProbe } from '../src/steps/multi-host.ts';
import { isSandboxProvidedImage } from '../src/steps/images/install-image.ts';
import { ensureFileCreated } from '../src/steps/create-file.ts';
import { getParentDirectory, planMissingDirectories } from '../src/steps/ownership.ts';
import { task } from '../src/steps/task.ts';

/** Creates empty files for the base image and the shared disks. */
export const diskImagesChapter = chapter('2', 'Disk images', ({ on, onEach }, lab: LabOnHost) => {
  const { image } = lab;
  const host = on(lab.host.name);

  // "mkdir /guests"
  const imageDirectory = getParentDirectory(image.path);
  const directory = host.step(
    'directory',
    task({ title: `Create directory ${imageDirectory}` }, (readers) =>
      planMissingDirectories(readers.host, imageDirectory, lab.name, (path) => $`mkdir -p ${path}`),
    ),
  );

  // Not in the cookbook: in a multi-host lab, check that all hosts see the same directory.
  if (lab.hosts.length > 1 && image.shared) {
    const written = host.step('probe', ensureSharedStorageProbe(lab), { after: [directory] });
    onEach(lab.hosts.slice(1)).step('probe', ({ name }) => requireSharedImageDirectory(name, lab, written), {
      after: [written],
    });
  }

  // "You probably want at least 10GB per machine."
  // "dd if=/dev/zero of=/guests/default.img bs=1M count=10240"
  // The cookbook's dd spends minutes writing zeros. This one creates a sparse file instead.
  const dd = (path: string, size: string) => $`dd if=/dev/null of=${path} bs=1 count=0 seek=${size}`;
  const isPrebuilt = image.install.by === 'copy' || image.install.by === 'none';
  if (!isPrebuilt) createDisk('default', image);

  // "Create some shared images. If you want to play with a quorum disk, be sure to include that."
  // "dd if=/dev/zero of=/guests/quorum.dsk bs=1M count=10"
  // "dd if=/dev/zero of=/guests/shared.dsk bs=1M count=10240"
  // The shared disks and their sizes come from `disks` in lab.yaml.
  for (const disk of lab.disks) createDisk(disk.name, disk);

  // Not in the cookbook: per-guest disks and additional container images.
  const guestsWithDisksHere = lab.guests.filter((guest) => getGuestDiskHost(lab, guest) === lab.host.name);
  for (const guest of guestsWithDisksHere) {
    for (const disk of guest.disks) createDisk(`${disk.name}@${guest.name}`, disk);
  }
  if (!lab.guestCapabilities.hasDisks) {
    for (const other of listLabImages(lab).slice(1)) createDisk(`default${other.suffix}`, other);
  }

  function createDisk(name: string, disk: Disk | Image) {
    const { bytes } = disk;
    // Block devices have no size in lab.yaml and need no backing file.
    if (bytes === undefined) return;
    // A sandbox host already has the prebuilt image.
    const isUsable = (readers: HostReaders) => 'install' in disk && isSandboxProvidedImage(readers, disk);
    const file = { path: disk.path, ...describeContents(lab, disk), owner: lab, isUsable };
    host.step(
      name,
      ensureFileCreated(`Create ${disk.path}`, file, (path) => dd(path, formatBinarySize(bytes))),
      { after: [directory] },
    );
  }
});

/** Returns the size that an existing file must have, and the guests that would lose data if it were replaced. */
function describeContents(lab: LabOnHost, disk: Disk | Image) {
  if (!('install' in disk)) return { bytes: disk.bytes, users: lab.guests };
  // For containers, the image is only a placeholder, whose size may differ from lab.yaml.
  return { bytes: lab.guestCapabilities.hasDisks ? disk.bytes : undefined };
}

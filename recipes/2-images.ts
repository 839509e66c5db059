import { type Disk, hostOfDisks, type Image, imagesOf, type LabOnHost } from '../src/config/lab.ts';
import { showSize } from '../src/config/sizes.ts';
import { hasContainers } from '../src/drivers/index.ts';
import { $ } from '../src/model/change.ts';
import type { Chapter, Node, Readers } from '../src/model/step.ts';
import { probeFound, probeWritten } from '../src/steps/hosts-together.ts';
import { isHandedOver } from '../src/steps/installed-image.ts';
import { directoryOf, missingDirectories } from '../src/steps/marks.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { step } from '../src/steps/step.ts';
import { chapterIds } from './ids.ts';

/** Makes empty files for the default image and the shared disks. */
export function images(lab: LabOnHost, after: readonly Node[]): Chapter {
  const { image } = lab;
  const on = lab.host.name;
  const recipe = new Recipe(chapterIds.images, 'Images');

  // "mkdir /guests"
  const guestsDirectory = directoryOf(image.path);
  const directory = recipe.add(
    step({ id: '2.directory', title: `Make the directory ${guestsDirectory}`, on, after }, ({ host }) =>
      missingDirectories(host, guestsDirectory, lab.name, (path) => $`mkdir -p ${path}`),
    ),
  );

  // Not in the cookbook: with several hosts, check that the others see the same directory.
  if (lab.hosts.length > 1 && image.shared) {
    const written = recipe.add(probeWritten({ id: '2.shared', on, after: [directory] }, lab));
    recipe.addOnEach(lab.hosts.slice(1), '2.shared', [written], (slot) => probeFound(slot, lab, written));
  }

  // "You probably want at least 10GB per machine."
  // "dd if=/dev/zero of=/guests/default.img bs=1M count=10240"
  const isFinishedImage = image.install.by === 'copy' || image.install.by === 'none';
  if (!isFinishedImage) create('2.default', image);

  // "Create some shared images. If you want to play with a quorum disk, be sure to include that."
  // "dd if=/dev/zero of=/guests/quorum.dsk bs=1M count=10"
  // "dd if=/dev/zero of=/guests/shared.dsk bs=1M count=10240"
  for (const disk of lab.disks) create(`2.${disk.name}`, disk);

  /** The cookbook's dd writes zeros for minutes. This one only sets the size, so the file takes no room yet. */
  function create(id: string, disk: Disk | Image) {
    const { bytes } = disk;
    // A block device has no size in lab.yaml, and needs no file.
    if (bytes === undefined) return;
    // If lab has made the host itself, the finished image is there already.
    const isUsable = (readers: Readers) => 'install' in disk && isHandedOver(readers, disk);
    recipe.make({
      id,
      title: `Create ${disk.path}`,
      on,
      after: [directory],
      file: { path: disk.path, bytes, owner: lab, users: lab.guests, isUsable },
      by: (path) => $`dd if=/dev/null of=${path} bs=1 count=0 seek=${showSize(bytes)}`,
    });
  }

  // Not in the cookbook: disks that only one guest has, and further images of containers.
  for (const guest of lab.guests)
    if (hostOfDisks(lab, guest) === on) for (const disk of guest.disks) create(`2.${disk.name}@${guest.name}`, disk);
  if (hasContainers(lab)) for (const other of imagesOf(lab).slice(1)) create(`2.default${other.suffix}`, other);

  return recipe.chapter;
}

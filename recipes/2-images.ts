import type { Chapter, Readers, Node } from '../src/model/step.ts';
import { type Disk, hostOfDisks, imagesOf, type LabOnHost } from '../src/config/lab.ts';
import { probeFound, probeWritten } from '../src/steps/hosts-together.ts';
import { sparseImage } from '../src/steps/images.ts';
import { isHandedOver } from '../src/steps/installed-image.ts';
import { directoryOf, missingDirectories } from '../src/steps/marks.ts';
import { step } from '../src/steps/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';
import { hasContainers } from '../src/drivers/index.ts';

/** Makes empty files for the default image and the shared disks. They are sparse, so lab writes no zeros. */
export function images(lab: LabOnHost, after: readonly Node[]): Chapter {
  const { host, image, disks, guests } = lab;
  const on = host.name;
  const recipe = new Recipe(chapterIds.images, 'Images');

  // "mkdir /guests"
  //   $ mkdir -p  src/steps/marks.ts
  const path = directoryOf(image.path);
  const placed = { id: '2.directory', title: `Make the directory ${path}`, on, after };
  const directory = recipe.add(step(placed, (readers) => missingDirectories(readers.host, path, lab.name)));

  // Check that the other hosts see the same directory.
  if (lab.hosts.length > 1 && image.shared) {
    const written = recipe.add(probeWritten({ id: '2.shared', on, after: [directory] }, lab));
    recipe.addOnEach(lab.hosts.slice(1), '2.shared', [written], (slot) => probeFound(slot, lab, written));
  }

  /** @param usable whether lab may use an existing file that has no mark */
  function addImage(id: string, disk: Pick<Disk, 'path' | 'bytes'>, usable?: (readers: Readers) => Promise<boolean>) {
    const { path, bytes } = disk;
    // A block device needs no file.
    if (bytes === undefined) return;
    const placed = { id, title: `Create ${path}`, on, after: [directory] };
    recipe.add(sparseImage(placed, { path, bytes, owner: lab, users: guests }, usable));
  }

  // "You probably want at least 10GB per machine."
  // "dd if=/dev/zero of=/guests/default.img bs=1M count=10240"
  //   $ dd if=/dev/null count=0 seek=BYTES  src/steps/images.ts
  const hasKnownSize = image.install.by !== 'copy' && image.install.by !== 'none';
  if (hasKnownSize) addImage('2.default', image, (readers) => isHandedOver(readers, image));

  // The other images of containers stay empty too, so chapter 3 does not make them.
  const others = hasContainers(lab) ? imagesOf(lab).slice(1) : [];
  for (const other of others) addImage(`2.default${other.suffix}`, other, (readers) => isHandedOver(readers, other));

  // "Create some shared images. If you want to play with a quorum disk, be sure to include that."
  // "dd if=/dev/zero of=/guests/quorum.dsk bs=1M count=10"
  // "dd if=/dev/zero of=/guests/shared.dsk bs=1M count=10240"
  //   $ dd if=/dev/null count=0 seek=BYTES  src/steps/images.ts
  for (const disk of disks) addImage(`2.${disk.name}`, disk);

  // Create the disks that only one guest has.
  for (const guest of guests.filter((one) => hostOfDisks(lab, one) === on))
    for (const disk of guest.disks) addImage(`2.${disk.name}@${guest.name}`, disk);

  return recipe.chapter;
}

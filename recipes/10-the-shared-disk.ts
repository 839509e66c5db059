import { driversFor } from '../src/drivers/index.ts';
import { firstGuest } from '../src/config/lab.ts';
import type { LabOfNodes } from '../src/config/nodes.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';

/** Makes a GFS2 on the shared disk, and mounts it. With cman, each node mounts it. Today, Pacemaker does. */
export function theSharedDisk(lab: LabOfNodes, after: readonly Node[]): Chapter {
  const recipe = new Recipe(chapterIds.sharedDisk, 'The shared disk');
  const how = lab.storage && driversFor(lab).cluster.storage?.(lab, lab.storage);
  if (!how) return recipe.chapter;
  const first = firstGuest(lab);
  const others = lab.guests.filter((guest) => guest !== first);

  // "Now you can make a GFS file system on /dev/xvdc"
  // Both stacks use `mkfs.gfs2` for this.
  const made = recipe.addOn(first.name, '10.file-system', after, how.fileSystem);

  // "and mount it from both nodes"
  // The first node mounts the disk before the others, because lab can add their journals only to a mounted GFS2.
  const fstab = recipe.addOnEach(lab.guests, '10.fstab', made, how.byNode?.fstab);
  const onFirst = recipe.addOnEach([first], '10.mounted', fstab, how.byNode?.mount);
  const resources = recipe.addOn(first.name, '10.resources', made, how.byCluster?.resources);

  // A node that came after the file system needs a journal.
  const journals = recipe.addOn(first.name, '10.journals', [...onFirst, ...resources], how.journals);

  // Mount the disk on the other nodes, or wait until Pacemaker has mounted it.
  const onOthers = recipe.addOnEach(others, '10.mounted', journals, how.byNode?.mount);
  const onAll = recipe.addOn(first.name, '10.mounted', journals, how.byCluster?.mounted);

  // Each node writes a file, and the others read it.
  recipe.addOn(first.name, '10.proof', [...onFirst, ...onOthers, ...onAll], how.proof);

  return recipe.chapter;
}

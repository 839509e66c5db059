import { driversFor } from '../../src/drivers/index.ts';
import { type Guest, hostOfDisks, type Lab } from '../../src/config/lab.ts';
import { nodesOnly } from '../../src/config/nodes.ts';
import { hostPaths } from '../../src/config/paths.ts';
import type { Chapter, Node, Step } from '../../src/model/step.ts';
import { adoptedFiles } from '../../src/steps/adopted-files.ts';
import { isForeignFile } from '../../src/steps/marks.ts';
import { Recipe } from '../../src/steps/recipe.ts';
import { guestDiskOf, guestFiles } from './files.ts';

/**
 * Prepares the guests that `--adopt` names, before lab changes anything of them: stops them, and keeps copies of their
 * files. lab cannot log in to them yet. So it reads their disks, and the hypervisor stops them.
 */
export function adoption(lab: Lab, after: readonly Node[]): Chapter {
  const { hypervisor } = driversFor(lab);
  const { adopt = [] } = lab;
  const recipe = new Recipe('adopt', 'Guests that lab takes over');

  // All guests stop at the same time, because a cluster of them may fence a guest that goes earlier.
  const stopped = lab.guests
    .filter(({ name }) => adopt.includes(name))
    .map((guest) => {
      const slot = { id: `adopt.stop-${guest.name}`, on: guest.host, after };
      const title = `Stop ${guest.name}, if it is not yet this lab’s`;
      return recipe.add({ ...hypervisor.stop(slot, lab, guest, { toAdopt: true }), title, unsettles: true });
    });

  for (const guest of lab.guests)
    if (adopt.includes(guest.disk)) recipe.add(copiesKept(lab, guest, [...after, ...stopped]));

  return recipe.chapter;
}

function copiesKept(lab: Lab, guest: Guest, after: readonly Node[]): Step {
  const { hypervisor, cluster } = driversFor(lab);
  const { name } = guest;
  const title = `Keep copies of the files that lab changes in ${name}`;
  return adoptedFiles(
    { id: `adopt.files-${name}`, title, on: hostOfDisks(lab, guest), after },
    {
      guest: name,
      disk: guestDiskOf(lab, guest),
      files: guestFiles(lab)(guest),
      edits: guest.cluster ? (cluster.laterEdits?.(nodesOnly(lab)) ?? []) : [],
      staging: hostPaths(lab).staging(guest),
      isForeign: ({ host }) => isForeignFile(host, guest.disk, lab.name),
      isOff: (readers) => hypervisor.isOff(readers, lab, guest),
    },
  );
}

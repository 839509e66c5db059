import type { Lab } from '../src/config/lab.ts';
import { $ } from '../src/model/change.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';

/** Makes the key with which the guests sign their fencing requests. */
export function theFencingKey(lab: Lab, after: readonly Node[]): Chapter {
  const recipe = new Recipe(chapterIds.fencingKey, 'The fencing key');
  // If the key of somebody else is there, lab stops and suggests this, because each guest would get a copy of it.
  const instead = `write fencing: {key: /etc/cluster/${lab.name}.key} in lab.yaml`;

  // "Now, we need to create a key file which we will give to the guests"
  // "dd if=/dev/urandom of=/etc/cluster/fence_xvm.key bs=4k count=1"
  recipe.make({
    id: '1.key',
    title: 'Make the fencing key',
    on: lab.firstHost.name,
    after,
    file: { path: lab.fencing.key, owner: lab, keyMode: 0o600, instead },
    by: (path) => $`dd if=/dev/urandom of=${path} bs=4096 count=1 conv=notrunc,fsync`,
  });

  return recipe.chapter;
}

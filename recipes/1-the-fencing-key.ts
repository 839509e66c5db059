import type { Lab } from '../src/config/lab.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { randomKey } from '../src/steps/keys.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';

/** Makes the key with which the guests sign their fencing requests. */
export function theFencingKey(lab: Lab, after: readonly Node[]): Chapter {
  const recipe = new Recipe(chapterIds.fencingKey, 'The fencing key');

  // "Now, we need to create a key file which we will give to the guests"
  // "dd if=/dev/urandom of=/etc/cluster/fence_xvm.key bs=4k count=1"
  //   $ dd if=/dev/urandom  src/steps/keys.ts
  const placed = { id: '1.key', title: 'Make the fencing key', on: lab.firstHost.name, after };
  const instead = `write fencing: {key: /etc/cluster/${lab.name}.key} in lab.yaml`;
  recipe.add(randomKey(placed, { path: lab.fencing.key, bytes: 4096, mode: 0o600, owner: lab, instead }));

  return recipe.chapter;
}

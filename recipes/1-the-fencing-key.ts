import type { Chapter, Node, Step } from '../src/model/step.ts';
import type { Lab } from '../src/lab/lab.ts';
import { randomKey } from '../src/steps/keys.ts';

/** Makes the fencing key. The cookbook: "Now, we need to create a key file which we will give to the guests." */
export function theFencingKey(lab: Lab, after: readonly Node[]): Chapter & { readonly key: Step } {
  const placed = { id: '1.key', title: 'Make the fencing key', on: lab.firstHost.name, after };
  const instead = `write fencing: {key: /etc/cluster/${lab.name}.key} in lab.yaml`;
  const key = randomKey(placed, { path: lab.fencing.key, bytes: 4096, mode: 0o600, owner: lab, instead });
  return { id: '1', title: 'The fencing key', nodes: [key], key };
}

import type { GroupSteps } from '../../src/drivers/clusters/cluster-steps.ts';
import { firstGuest } from '../../src/config/lab.ts';
import type { LabOfNodes } from '../../src/config/nodes.ts';
import type { Node } from '../../src/model/step.ts';
import type { Recipe } from '../../src/steps/recipe.ts';
import type { NamedHow } from '../../src/steps/step.ts';

/**
 * Starts the resource manager of a large cluster: on the first node, and then on the others in groups.
 * @returns the added steps
 */
export function addInGroups(
  recipe: Recipe,
  lab: LabOfNodes,
  manager: NamedHow,
  how: GroupSteps,
  after: readonly Node[],
): readonly Node[] {
  const { guests } = lab;
  const first = firstGuest(lab);
  const stepsBefore = recipe.chapter.nodes.length;

  // The first node starts alone, so that it becomes the controller without an election.
  const started = recipe.addOnEach([first], `9.${manager.name}`, after, manager.how);
  const controller = recipe.addOn(first.name, '9.controller', started, how.controller);

  // Give the other nodes more time to find the controller.
  const others = guests.filter((guest) => guest !== first);
  let ready: readonly Node[] = [
    ...recipe.addOnEach([first], '9.deadtime', controller, how.deadtime.inCluster),
    ...recipe.addOnEach(others, '9.deadtime', after, how.deadtime.onNewNode),
  ];

  // Each group starts when the nodes before it are online.
  for (let from = 1, to = how.firstSize; from < guests.length; from = to, to += how.furtherSize) {
    const group = recipe.addOnEach(guests.slice(from, to), `9.${manager.name}`, ready, manager.how);
    if (to < guests.length) ready = recipe.addOn(first.name, `9.online-${to}`, group, how.online(to));
  }

  return recipe.chapter.nodes.slice(stepsBefore);
}

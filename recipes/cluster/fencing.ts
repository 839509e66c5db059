import { firstGuest } from '../../src/config/lab.ts';
import type { LabOfNodes } from '../../src/config/nodes.ts';
import type { StartSteps } from '../../src/drivers/clusters/cluster-steps.ts';
import type { Node } from '../../src/model/step.ts';
import type { Recipe } from '../../src/steps/recipe.ts';

/**
 * Pacemaker gets its fencing while it runs. cman has none of these steps, because cluster.conf contains its fencing.
 */
export function addFencing(recipe: Recipe, lab: LabOfNodes, how: StartSteps, after: readonly Node[]): void {
  const first = firstGuest(lab).name;

  // Wait until all nodes are online, and their fencers have read the configuration.
  const online = recipe.addOn(first, '9.online', after, how.online);
  const fencers = recipe.addOnEach(lab.guests, '9.fencer', online, how.fencer);

  // Remove the nodes that are no longer in lab.yaml.
  const former = recipe.addOn(first, '9.former', fencers, how.formerNodes);

  // "Be sure to use fence_xvm as the agent."
  const fencing = recipe.addOn(first, '9.fencing', former, how.fencing);
  recipe.addOn(first, '9.fencing-started', fencing, how.fencingStarted);
}

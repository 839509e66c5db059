import type { ResourceSteps } from '../../src/drivers/clusters/cluster-steps.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { firstGuest } from '../../src/config/lab.ts';
import type { LabOfNodes } from '../../src/config/nodes.ts';
import type { Chapter, Node } from '../../src/model/step.ts';
import { Recipe } from '../../src/steps/recipe.ts';

/**
 * The steps for `cluster.resources` of lab.yaml. Chapter 9 has two of them. Undefined without such a file.
 * @throws BadInput
 */
export function resourceStepsOf(lab: LabOfNodes): ResourceSteps | undefined {
  const { cluster, fencing } = driversFor(lab);
  return cluster.resources?.(lab, fencing.agents(lab));
}

/** Adds `cluster.resources` of lab.yaml to the running cluster. @throws BadInput */
export function usersResources(lab: LabOfNodes, after: readonly Node[], how = resourceStepsOf(lab)): Chapter {
  const first = firstGuest(lab).name;
  const recipe = new Recipe('resources', 'Your own resources');

  // Apply the XML of the file, or the result of its commands.
  const applied = recipe.addOn(first, 'resources.applied', after, how?.apply);
  // This step also follows `after`, so that lab checks it again if chapter 9 has applied the file.
  recipe.addOn(first, 'resources.started', [...after, ...applied], how?.started);

  return recipe.chapter;
}

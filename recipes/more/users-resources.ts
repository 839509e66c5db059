import { driversFor } from '../../src/drivers/index.ts';
import { firstGuest } from '../../src/lab/lab.ts';
import type { LabOfNodes } from '../../src/lab/nodes.ts';
import type { Chapter, Node } from '../../src/model/step.ts';
import { Recipe } from '../../src/steps/recipe.ts';

/** Adds `cluster.resources` of lab.yaml to the running cluster. @throws BadInput */
export function usersResources(lab: LabOfNodes, after: readonly Node[]): Chapter {
  const { cluster, fencing } = driversFor(lab);
  const how = cluster.resources?.(lab, fencing.agents(lab));
  const first = firstGuest(lab).name;
  const recipe = new Recipe('resources', 'Your own resources');

  // Apply the XML of the file, or run its commands (src/drivers/clusters/pacemaker/users-resources.ts).
  const applied = recipe.addOn(first, 'resources.applied', after, how?.apply);
  recipe.addOn(first, 'resources.started', applied, how?.started);

  return recipe.chapter;
}

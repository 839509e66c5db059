import { getPrimaryGuest } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { waitForNodesHealthy } from '../../src/drivers/clusters/pacemaker/diagnosis/health.ts';
import {
  ensureUserResourcesApplied,
  waitForUserResources,
} from '../../src/drivers/clusters/pacemaker/resource-file/steps.ts';
import type { ResourceFileContext } from '../../src/drivers/clusters/pacemaker/resource-file/context.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { addBootstrapStep } from '../guests/setup.ts';

/** Not in the cookbook: starts the user's service on the running cluster, once the shared storage is mounted. */
export const userResourcesChapter = chapter(
  'resources',
  'Cluster resources',
  (lines, lab: NodesOnlyLab, file: ResourceFileContext | undefined) => {
    const first = lines.on(getPrimaryGuest(lab).name);

    addBootstrapStep(lines, lab);
    if (file) {
      // Apply the file's XML, or the configuration produced by its commands.
      first.step('applied', ensureUserResourcesApplied(file));
      first.step('started', waitForUserResources(file));
    }
    if (lab.cluster.health !== undefined) first.step('healthy', waitForNodesHealthy(lab));
  },
);

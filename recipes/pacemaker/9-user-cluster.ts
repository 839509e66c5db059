import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { ensureNodesRejoined } from '../../src/drivers/clusters/pacemaker/cluster/rejoin.ts';
import { waitForServiceHealthy, ensureServiceUnitsStarted } from '../../src/drivers/clusters/service/steps.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { addBootstrapStep } from '../guests/setup.ts';

/** Chapter 9 for `stack: none`, where the user builds the cluster or lab.yaml defines a non-Pacemaker service. */
export const userClusterChapter = chapter('9', 'Cluster', (lines, lab: NodesOnlyLab) => {
  const { service } = getDrivers(lab).cluster;
  const host = lines.on(lab.firstHost.name);

  addBootstrapStep(lines, lab);
  // Start the service's units, or restart Pacemaker on guests that the user's cluster has fenced.
  host.step('rejoin', service ? ensureServiceUnitsStarted(lab, service) : ensureNodesRejoined(lab));
  if (service) host.step('healthy', waitForServiceHealthy(lab, service));
});

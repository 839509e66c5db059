import { getPrimaryGuest } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { ensureGfs2Journals } from '../../src/drivers/clusters/gfs2.ts';
import { waitForNodesOnline } from '../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { ensureFenceDevicesUpdatedInCibFiles } from '../../src/drivers/clusters/pacemaker/cluster/daemon-settings.ts';
import { ensureFencerConfigured } from '../../src/drivers/clusters/pacemaker/fencing/fencer.ts';
import { ensureFencingResources, waitForFencingResources } from '../../src/drivers/clusters/pacemaker/fencing/steps.ts';
import { ensureInitialCib } from '../../src/drivers/clusters/pacemaker/cluster/initial-cib.ts';
import {
  ensureDcDeadtimeInCibFile,
  isLargeCluster,
  getExtendedDcDeadtime,
} from '../../src/drivers/clusters/pacemaker/cluster/large-cluster.ts';
import { ensureStaleNodesRemoved, ensureCorosyncNodeList } from '../../src/drivers/clusters/pacemaker/cluster/nodes.ts';
import { ensureSbdDiskInitialised, waitForSbd } from '../../src/drivers/clusters/pacemaker/cluster/quorum-disk.ts';
import { waitForQuorum } from '../../src/drivers/clusters/pacemaker/cluster/quorum.ts';
import { ensureClusterUnitStarted } from '../../src/drivers/clusters/pacemaker/cluster/services.ts';
import {
  waitForNodesToJoinSafely,
  ensureResourcesUpdatedEarly,
} from '../../src/drivers/clusters/pacemaker/resource-file/steps.ts';
import type { ResourceFileContext } from '../../src/drivers/clusters/pacemaker/resource-file/context.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { $ } from '../../src/model/change.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { addBatchedStartSteps } from './large-cluster.ts';

/**
 * Starts corosync and Pacemaker, then configures fencing. The cluster packages are already in the base image, and
 * corosync.conf is already on each disk.
 * @param file - the `cluster.resources` file, if lab.yaml specifies one
 */
export const clusterChapter = chapter('9', 'Cluster', (lines, lab: NodesOnlyLab, file?: ResourceFileContext) => {
  const { on, onEach } = lines;
  const { storage } = lab;
  const { tieBreaker } = lab.cluster;
  const agents = getDrivers(lab).fencing.agents(lab);
  const first = getPrimaryGuest(lab).name;
  const nodes = onEach(lab.guests);

  // Update a running cluster's node list, one node at a time, before any new nodes join.
  for (const { name } of lab.guests) on(name).step(`nodes-${name}`, ensureCorosyncNodeList(name, lab));

  // Add journals before a new node joins, or its mount will fail.
  if (storage) on(first).step('journals', ensureGfs2Journals(first, lab, storage, 'skip'));

  // "If you want to play with a quorum disk, be sure to include that."
  if (tieBreaker) on(first).step('quorum-disk', ensureSbdDiskInitialised(first, lab, tieBreaker));

  // The fence daemon's address, port or key may have changed while the cluster was stopped.
  if (lab.existing.length > 0) on(first).step('daemon-settings', ensureFenceDevicesUpdatedInCibFiles(lab, agents));

  // Update the user's resources first, because the old definitions may keep the cluster from becoming healthy.
  if (file) on(first).step('resources-corrected', ensureResourcesUpdatedEarly(file));

  // Seed new nodes with the initial cluster properties.
  if (!isLargeCluster(lab))
    nodes.step('first-cib', ({ name }) =>
      getExtendedDcDeadtime(lab) ? ensureDcDeadtimeInCibFile(name, lab) : ensureInitialCib(name, lab, agents),
    );

  // "Start the cluster software in the Xen guests."
  // Start all nodes in parallel, because the cluster would fence a node that joins late.
  nodes.step('corosync', ({ name }) => ensureClusterUnitStarted(name, $`systemctl start corosync`));
  on(first).step('quorate', waitForQuorum(first, lab));
  if (tieBreaker) nodes.step('sbd-watches', ({ name }) => waitForSbd(name, tieBreaker));

  if (isLargeCluster(lab)) addBatchedStartSteps(lines, lab);
  else nodes.step('pacemaker', ({ name }) => ensureClusterUnitStarted(name, $`systemctl start pacemaker`));

  if (file) on(first).step('resources-joined', waitForNodesToJoinSafely(file));
  on(first).step('online', waitForNodesOnline(first, lab.guests));
  nodes.step('fencer', ({ name }) => ensureFencerConfigured(name));

  // Remove the nodes that are no longer in lab.yaml.
  on(first).step('former', ensureStaleNodesRemoved(first, lab));

  // "Configure the cluster. Be sure to use fence_xvm as the agent."
  on(first).step('fencing', ensureFencingResources(lab, agents));
  on(first).step('fencing-started', waitForFencingResources(lab, agents));
});

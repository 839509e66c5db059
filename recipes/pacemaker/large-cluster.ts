import { getPrimaryGuest, type Guest } from '../../src/config/lab.ts';
import type { NodesOnlyLab } from '../../src/config/nodes.ts';
import { waitForNodesOnline } from '../../src/drivers/clusters/pacemaker/crm-mon.ts';
import {
  ensureDcDeadtimeInCluster,
  ensureDcDeadtimeInCibFile,
} from '../../src/drivers/clusters/pacemaker/cluster/large-cluster.ts';
import { ensureClusterUnitStarted } from '../../src/drivers/clusters/pacemaker/cluster/services.ts';
import { $ } from '../../src/model/change.ts';
import type { RecipeBuilder } from '../../src/steps/chapter.ts';

/** On two cores, larger batches can cause corosync token loss and prevent the cluster from forming. */
const batchSize = { first: 16, subsequent: 4 };

/** Starts Pacemaker on a large cluster in batches. An election among 32 nodes would take a minute on two cores. */
export function addBatchedStartSteps({ on, onEach }: RecipeBuilder, lab: NodesOnlyLab): void {
  const { guests } = lab;
  const first = getPrimaryGuest(lab);
  const start = ({ name }: Guest) => ensureClusterUnitStarted(name, $`systemctl start pacemaker`);

  // Start the first node alone so that it becomes the Designated Controller (DC) without an election.
  onEach([first]).step('pacemaker', start);
  on(first.name).step('controller', {
    ...waitForNodesOnline(first.name, [first]),
    title: 'Wait for a Designated Controller (DC) to be elected',
  });

  // A busy DC can take more than 10 s to respond to a new node.
  onEach(guests).step('deadtime', ({ name }) =>
    name === first.name ? ensureDcDeadtimeInCluster(name, lab) : ensureDcDeadtimeInCibFile(name, lab),
  );

  // Start each batch once the previous nodes are online.
  for (let from = 1, to = batchSize.first; from < guests.length; from = to, to += batchSize.subsequent) {
    onEach(guests.slice(from, to)).step('pacemaker', start);
    const online = {
      ...waitForNodesOnline(first.name, guests.slice(0, to)),
      title: `Wait for ${to} nodes to come online`,
    };
    if (to < guests.length) on(first.name).step(`online-${to}`, online);
  }
}

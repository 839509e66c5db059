import type { Lab } from '../../config/lab.ts';
import { filterLabToNodes } from '../../config/nodes.ts';
import { getDrivers } from '../../drivers/index.ts';
import type { ClusterTestAdapter } from './cluster-tools.ts';
import { pacemakerTestAdapter } from './pacemaker/index.ts';
import { createServiceTestAdapter } from './service/index.ts';

const cmanTestAdapter: ClusterTestAdapter = {
  // cluster.conf configures fence_node(8) to reboot the node.
  fence: (node) => ['fence_node', node],

  unsupportedFenceTests: {
    partition: 'the network bridges in a cman lab cannot block traffic between guests',
    off: 'fence_node always reboots the node; to power it off with fence_xvm instead, use --off --direct',
  },
};

/**
 * Returns the adapter for a lab's cluster stack. With `stack: none`, the user may have set up Pacemaker manually.
 */
export function getClusterTestAdapter(lab: Lab): ClusterTestAdapter {
  const { service } = getDrivers(lab).cluster;
  if (service) return createServiceTestAdapter(service, filterLabToNodes(lab).guests);
  return lab.cluster.stack === 'cman' ? cmanTestAdapter : pacemakerTestAdapter;
}

import type { HostReader } from '../../../model/host.ts';
import type { ClusterReader } from '../cluster-driver.ts';
import { type PacemakerState, readPacemakerState, isPacemakerIdle, waitForIdleChange } from './crm-mon.ts';
import { readPacemakerProblems } from './diagnosis/problems.ts';
import { isConfiguredNode } from './cluster/rejoin.ts';
import { readConfigDifferences } from './resource-file/differences.ts';
import { storageResourceIds } from './resource-file/desired-resources.ts';

/**
 * Reads one guest's view of the cluster. Pacemaker may report a node that the user removed as offline indefinitely,
 * so nodes that are missing from corosync's node list are dropped.
 */
async function readViewWithoutRemovedNodes(guest: HostReader): Promise<PacemakerState | undefined> {
  const state = await readPacemakerState(guest);
  if (!state || state.off.length === 0) return state;
  const { stdout } = await guest.read(['corosync-cmapctl', 'nodelist.node.']);
  const ids = [...stdout.matchAll(/\.nodeid \(u32\) = (\d+)$/gm)].map(([, id]) => id);
  const isRemoved = (name: string) =>
    ids.length > 0 && state.off.includes(name) && !ids.includes(state.nodeIds.get(name));
  return { ...state, nodes: state.nodes.filter((name) => !isRemoved(name)) };
}

/** Queries a running Pacemaker cluster, regardless of who created it. */
export const pacemakerReader: ClusterReader = {
  view: readViewWithoutRemovedNodes,
  storageIds: Object.values(storageResourceIds),
  isIdle: isPacemakerIdle,
  waitForIdleChange,
  readProblems: readPacemakerProblems,
  differences: readConfigDifferences,
  isNode: isConfiguredNode,
};

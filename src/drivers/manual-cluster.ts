import { readFromAllGuests } from './checks/check.ts';
import type { Lab } from '../config/lab.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import type { HostReaders } from '../model/step.ts';
import type { ClusterView } from './clusters/view.ts';
import { getDrivers } from './index.ts';

/* lab can observe a cluster that it did not create. Users may build one manually, on some or all of the guests. */

/** Checks whether `lab up` creates the cluster. */
export const isClusterManaged = (lab: Lab): boolean => lab.cluster.stack !== 'none';

/** Returns a copy of the lab in which a guest remains a node only if one of the views lists it. */
export function applyClusterMembership<L extends Lab>(lab: L, views: readonly (ClusterView | undefined)[]): L {
  const isNode = (name: string) => views.some((view) => view?.nodes?.includes(name));
  return { ...lab, guests: lab.guests.map((guest) => (isNode(guest.name) ? guest : { ...guest, cluster: false })) };
}

/** Checks whether the user built the cluster, either with `stack: none` or by replacing the one lab created. */
export async function isClusterBuiltManually(lab: Lab, readers: HostReaders): Promise<boolean> {
  const { isReplaced } = getDrivers(lab).cluster;
  return !isClusterManaged(lab) || (isReplaced !== undefined && isReplaced(readers, filterLabToNodes(lab)));
}

/**
 * Returns the lab with the running cluster's membership. It has no nodes if no reachable guest is running a
 * cluster.
 */
export async function readLabWithActualNodes<L extends Lab>(lab: L, readers: HostReaders): Promise<L> {
  const { view } = getDrivers(lab).cluster;
  const { answers } = await readFromAllGuests(filterLabToNodes(lab), readers, view);
  return applyClusterMembership(
    lab,
    answers.map(({ answer }) => answer),
  );
}

import { labMakesCluster } from '../drivers/by-hand.ts';
import type { ClusterView } from '../drivers/clusters/cluster-driver.ts';
import { sayBarred } from '../drivers/clusters/places.ts';
import { driversFor } from '../drivers/index.ts';
import type { Guest } from '../config/lab.ts';
import { nodesOnly } from '../config/nodes.ts';
import { filterAsync } from '../model/at-once.ts';
import { ifReachable } from '../model/errors.ts';
import type { Context } from '../context/context.ts';

/** The cluster as one guest sees it. */
export interface Seen {
  readonly guest: string;
  readonly view: ClusterView;
}

/**
 * The view that stands for the cluster: one with quorum, and with the most nodes. A guest that is no node of its own Pacemaker does not count.
 * Debian's package starts such a cluster, whose only node is `node1`.
 */
export function leadingView(all: readonly Seen[]): Seen | undefined {
  const members = all.filter(({ guest, view }) => view.nodes?.includes(guest) ?? true);
  const byQuorum = (a: Seen, b: Seen) => Number(b.view.quorate) - Number(a.view.quorate);
  return members.toSorted((a, b) => byQuorum(a, b) || b.view.online.length - a.view.online.length)[0];
}

/** Names the guests that people have set up as nodes, but on which lab sees no cluster. @param guests they answer, and have no view */
export async function unseenNodes({ lab, hosts }: Context, guests: readonly Guest[]): Promise<readonly string[]> {
  const { isNode } = driversFor(lab).cluster;
  if (labMakesCluster(lab) || !isNode) return [];
  const isSetUp = async (guest: Guest) => (await ifReachable(() => isNode(hosts.host(guest.name), guest))) ?? false;
  const names = (await filterAsync(guests, isSetUp)).map(({ name }) => name).join(', ');
  return names === '' ? [] : [`a cluster is set up on ${names}, but it is stopped there, or crm_mon is missing`];
}

/** What is wrong with the cluster, besides missing nodes and a missing quorum. Each is a sentence. */
export async function warningsOn({ lab, hosts }: Context, all: readonly Seen[]): Promise<readonly string[]> {
  const leading = leadingView(all);
  const apart = all
    .filter(({ guest, view }) => view.online.length > 0 && !leading?.view.online.includes(guest))
    .filter(({ view }) => !view.online.some((name) => leading?.view.online.includes(name)))
    .map(({ guest, view }) => `${guest} runs a cluster of its own, with ${view.online.join(' and ')}`);
  if (!leading) return apart;
  const { switchedOff = [], fenceDevices = [], barred = [], standby = [] } = leading.view;
  const { cluster, fencing } = driversFor(lab);
  const readers = { host: hosts.host(leading.guest), on: (name: string) => hosts.host(name) };
  const agents = labMakesCluster(lab) ? fencing.agents(lab) : [];
  const answering = all.map(({ guest }) => guest);
  // Without any device, `fencing` is empty, which says enough.
  const gap =
    fenceDevices.length > 0
      ? await ifReachable(async () => cluster.whyCannotFence?.(readers, nodesOnly(lab), agents, answering))
      : undefined;
  return [
    ...apart,
    ...switchedOff.map(({ says }) => says),
    ...standby.map((node) => `${node} is in standby, so nothing runs there`),
    ...(gap ? [gap] : []),
    ...barred.map(sayBarred),
  ];
}

import { labMakesCluster } from '../drivers/by-hand.ts';
import type { ClusterView } from '../drivers/clusters/cluster-driver.ts';
import { sayBarred } from '../drivers/clusters/places.ts';
import { driversFor } from '../drivers/index.ts';
import { nodesOnly } from '../lab/nodes.ts';
import { ifReachable } from '../model/errors.ts';
import type { Context } from './context.ts';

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

/** What is wrong with the cluster, besides missing nodes and a missing quorum. Each is a sentence. */
export async function warningsOn({ lab, hosts }: Context, all: readonly Seen[]): Promise<readonly string[]> {
  const leading = leadingView(all);
  const apart = all
    .filter(({ guest, view }) => view.online.length > 0 && !leading?.view.online.includes(guest))
    .filter(({ view }) => !view.online.some((name) => leading?.view.online.includes(name)))
    .map(({ guest, view }) => `${guest} runs a cluster of its own, with ${view.online.join(' and ')}`);
  if (!leading) return apart;
  const { switchedOff = [], fenceDevices = [], barred = [] } = leading.view;
  const { cluster, fencing } = driversFor(lab);
  const readers = { host: hosts.host(leading.guest), on: (name: string) => hosts.host(name) };
  const agents = labMakesCluster(lab) ? fencing.agents(lab) : [];
  const answering = all.map(({ guest }) => guest);
  // Without any device, `fencing` is empty, which says enough.
  const gap =
    fenceDevices.length > 0
      ? await ifReachable(async () => cluster.whyCannotFence?.(readers, nodesOnly(lab), agents, answering))
      : undefined;
  return [...apart, ...switchedOff.map(({ says }) => says), ...(gap ? [gap] : []), ...barred.map(sayBarred)];
}

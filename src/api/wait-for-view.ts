import { setTimeout } from 'node:timers/promises';
import type { ClusterView } from '../drivers/clusters/cluster-driver.ts';
import { idsIn } from '../drivers/clusters/places.ts';
import { driversFor } from '../drivers/index.ts';
import type { Guest } from '../config/lab.ts';
import { nodesOnly } from '../config/nodes.ts';
import { badInput, LabError, messageOf } from '../model/errors.ts';
import { until } from '../model/until.ts';
import { runningPid } from '../sandbox/running-pid.ts';
import type { Context } from '../context/context.ts';
import { assertGoesOn, emit, notify } from '../context/session.ts';
import { labMakesCluster } from '../drivers/by-hand.ts';

/** Says what lab still waits for, as the end of an error message. Undefined if the wait is over. */
type Problem = (view: ClusterView) => string | undefined;

/**
 * Reads the cluster on all nodes at the same time, until `problem` finds nothing in the view of one node. A node that hangs does not delay the wait.
 * @param except a node that lab does not read
 * @param spentMs the part of the timeout that an earlier wait has used
 * @throws Interrupted; LabError after the timeout
 */
export async function waitForView(
  context: Context,
  problem: Problem,
  timeoutMs: number,
  { except = '', spentMs = 0 } = {},
) {
  const { session, lab, hosts, sandbox } = context;
  const { view: viewOf, service } = driversFor(lab).cluster;
  if (!labMakesCluster(lab) && !service) await assertSetUp(context);
  // lab waits all the same, because another run may be about to start the sandbox.
  if (sandbox && lab.hosts.length === 1 && (await runningPid(hosts.host(sandbox.machine.name), sandbox)) === undefined)
    notify(session, 'the sandbox does not run; to start it: lab up');
  const nodes = nodesOnly(lab).guests.filter(({ name }) => name !== except);
  // One view of a service reads all nodes.
  const guests = service ? nodes.slice(0, 1) : nodes;
  const read = ({ name }: Guest) => service?.view((node) => hosts.host(node)) ?? viewOf(hosts.host(name));
  let lastProblem = 'no guest with a running cluster answers';
  let known: ReadonlySet<string> | undefined;
  const tellNewFailures = ({ failed = [] }: ClusterView) => {
    // The first view has the failures from before.
    const news = known === undefined ? [] : failed.filter((text) => !known?.has(text));
    for (const says of news) emit(session, { event: 'resource-failed', says });
    known = new Set([...(known ?? []), ...failed]);
  };
  const stopper = new AbortController();
  const signal = session.signal ? AbortSignal.any([session.signal, stopper.signal]) : stopper.signal;
  const watch = (guest: Guest) => {
    const readOnce = async () => {
      const view = await read(guest);
      // Debian's package starts a cluster whose only node is `node1`. It is not the cluster of the guests.
      if (view?.nodes?.includes(guest.name) === false) return undefined;
      if (view) tellNewFailures(view);
      const currentProblem = view && problem(view);
      lastProblem = currentProblem ?? lastProblem;
      return view && currentProblem === undefined && { guest, view };
    };
    return until(readOnce, timeoutMs, signal);
  };
  const timeout = setTimeout(Math.max(0, timeoutMs - spentMs), undefined, { signal }).catch(() => undefined);
  const seen = await Promise.race([timeout, ...guests.map(watch)]).finally(() => stopper.abort());
  if (seen) return seen;
  assertGoesOn(session);
  throw new LabError(`after ${timeoutMs / 1000} s, ${lastProblem}`);
}

/** lab.yaml has `stack: none` and names no service, and no guest is a node of a Pacemaker. */
export class NoCluster extends LabError {}

/** @throws NoCluster if no guest is a node of a cluster that people made, because a wait for that cluster would never end */
async function assertSetUp({ lab, hosts }: Context): Promise<void> {
  const { isNode } = driversFor(lab).cluster;
  const asked = nodesOnly(lab).guests.map(async (guest) => {
    if (!(await isNode?.(hosts.host(guest.name), guest))) throw new LabError(`${guest.name} is no node`);
  });
  // The first node is enough, because another one may hang.
  const failure = await Promise.any(asked).catch((error: unknown) => error as AggregateError);
  if (!failure) return;
  const reasons = failure.errors.slice(0, 3).map(messageOf).join('; ');
  throw new NoCluster(
    `${lab.name} has no cluster: ${reasons}`,
    'name your service without Pacemaker in lab.yaml: cluster.health and cluster.units (docs/guides/without-pacemaker.md)\n' +
      '  or make a cluster in the guests, for example with pcs cluster setup; or let lab make it: cluster.stack',
  );
}

/** The cluster as a guest with quorum sees it. @throws LabError if no such guest answers within a minute */
export async function quorateView(context: Context): Promise<ClusterView> {
  const problem: Problem = ({ quorate, troubles }) =>
    quorate ? undefined : (troubles?.join('; ') ?? 'the cluster has no quorum');
  return (await waitForView(context, problem, 60_000)).view;
}

/** @throws BadInput if the cluster has no such resource, group or clone */
export function assertResource(view: ClusterView, id: string): void {
  if (idsIn(view).includes(id)) return;
  throw badInput('RESOURCE', `found "${id}", expected a resource of the cluster: ${idsIn(view).join(', ')}`);
}

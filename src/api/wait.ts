import { setTimeout } from 'node:timers/promises';
import { type Guest, getGuestByName } from '../config/lab.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { withLabContext } from '../labs/open.ts';
import { assertLabExists } from '../labs/lab-not-found.ts';
import {
  toCliArgs,
  assertNotInterrupted,
  emitSessionEvent,
  emitNotice,
  type Session,
  awaitWithProgress,
} from '../labs/session.ts';
import { isClusterManaged } from '../drivers/manual-cluster.ts';
import { type ClusterView, wasFencedSince } from '../drivers/clusters/view.ts';
import { listClusterResourceIds, listNodesRunningResource } from '../drivers/clusters/resource-locations.ts';
import { getDrivers } from '../drivers/index.ts';
import { invalidInput, LabError, getErrorMessage } from '../model/errors.ts';
import { pollIgnoringFailures } from '../util/poll.ts';
import { readClusterProblemsOrFailure } from '../drivers/cluster-health.ts';
import {
  type ClusterError,
  type ClusterProblem,
  describeProblems,
  formatProblemFixes,
  isRiskWarning,
  listErrors,
} from '../drivers/clusters/problems.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labCommand, labUp, joinHints } from '../model/hint.ts';

/** What to wait for. */
export interface WaitCondition {
  /** A resource, group or clone that must be running. For a group, all members must be running. */
  readonly resource?: string;
  /** Requires `resource` to be promoted. */
  readonly promoted?: boolean;
  /** Requires `resource` to be running on a guest other than this one. */
  readonly notOn?: string;
  /** A guest that the cluster must have confirmed as powered off. Cannot be combined with `resource`. */
  readonly fenced?: string;
  /** The timeout in milliseconds. Default: 10 minutes. */
  readonly withinMs?: number;
}

/** Converts a condition to `lab wait` arguments, omitting the timeout. */
export const toWaitArgs = ({ resource, promoted, notOn, fenced }: WaitCondition): readonly string[] => [
  ...(resource === undefined ? [] : [resource]),
  ...(promoted ? ['--promoted'] : []),
  ...toCliArgs({ 'not-on': notOn, fenced }),
];

/**
 * Waits for a resource to run, for a guest to be fenced or, by default, for the cluster to become healthy.
 * @returns the guests on which the resource is running or promoted
 * @throws InvalidInputError if the condition is invalid
 * @throws InterruptedError if the session is aborted
 * @throws LabError on timeout
 */
export async function awaitClusterCondition(session: Session, condition: WaitCondition): Promise<readonly string[]> {
  const { resource, promoted, notOn, fenced, withinMs = 600_000 } = condition;
  const needsResource = promoted === true || notOn !== undefined;
  const isInvalid = resource === undefined ? needsResource : fenced !== undefined;
  if (isInvalid)
    throw invalidInput(
      'lab wait',
      'invalid combination of arguments: ' +
        'specify RESOURCE [--promoted] [--not-on GUEST], --fenced GUEST, or no arguments',
    );
  return withLabContext(session, async (context) => {
    for (const name of [notOn, fenced]) if (name !== undefined) getGuestByName(context.lab, name);
    const { service, isMembershipOnly } = getDrivers(context.lab).cluster;
    if (isMembershipOnly && (resource ?? fenced) !== undefined)
      throw invalidInput(
        'lab wait',
        'waiting for a resource or for fencing requires Pacemaker, ' +
          `but the lab's cluster stack is "${context.lab.cluster.stack}"`,
        advise('to wait until all nodes are online, run: ', labCommand('wait')),
      );
    if (service && fenced !== undefined) {
      const hint = advise(
        'to wait for a new leader, run: ',
        labCommand('wait', service.name, '--promoted', '--not-on', fenced),
      );
      throw invalidInput('--fenced', `this option requires Pacemaker; ${service.name} does not use fencing`, hint);
    }
    await assertLabExists(context);
    if (resource !== undefined) {
      const { view } = await pollClusterView(
        context,
        (current) => findResourceProblem(current, resource, condition),
        withinMs,
      );
      assertResourceExists(view, resource);
      return listNodesRunningResource(view, resource, promoted);
    }
    if (fenced === undefined) {
      await awaitHealthyCluster(context, withinMs);
    } else {
      // Only the other nodes can confirm that a guest is off.
      await pollClusterView(context, createFencingProblemFinder(fenced), withinMs, { except: fenced });
    }
    return [];
  });
}

function findResourceProblem(view: ClusterView, id: string, { promoted, notOn }: WaitCondition): string | undefined {
  // Stop waiting if the resource does not exist. Require quorum, or the view's configuration could be stale.
  if (view.quorate && !listClusterResourceIds(view).includes(id)) return undefined;
  // A service without quorum has either no leader or several.
  if (promoted && !view.quorate && view.troubles) return view.troubles.join('; ');
  const nodes = listNodesRunningResource(view, id, promoted);
  const state = promoted ? 'promoted' : 'running';
  if (nodes.length === 0) return `${id} is not ${state} on any node`;
  return notOn !== undefined && nodes.includes(notOn) ? `${id} is still ${state} on ${notOn}` : undefined;
}

/** A guest that starts its cluster stack at boot may be back before any view shows it as off. */
function createFencingProblemFinder(guest: string): ProblemFinder {
  const firstViews = new Map<string, ClusterView>();
  return (view, node) => {
    const first = firstViews.get(node) ?? view;
    firstViews.set(node, first);
    if (view.off?.includes(guest) === true || wasFencedSince(first, view, guest)) return undefined;
    return view.online.includes(guest) ? `${guest} is still online` : `the cluster has not fenced ${guest}`;
  };
}

/** @throws LabError on timeout, with the fixes for the problems that remain */
async function awaitHealthyCluster(context: LabContext, timeoutMs: number): Promise<void> {
  const { lab, hosts } = context;
  const on = (name: string) => hosts.host(name);
  // Reject a missing resource file now. No amount of waiting would help.
  lab.resources?.text();
  let errors: readonly ClusterError[] = [];
  const risksByNode = new Map<string, readonly ClusterProblem[]>();
  const findProblem: ProblemFinder = async (view, node) => {
    const problems = await readClusterProblemsOrFailure(lab, { host: on(node), on }, { view, withFenceDaemon: true });
    errors = listErrors(problems);
    risksByNode.set(node, problems.filter(isRiskWarning));
    return describeProblems(errors) || undefined;
  };
  // Also wait for the cluster to be idle, since it only starts resources on a node after the node has joined.
  const { guest } = await pollClusterView(context, findProblem, timeoutMs, { untilIdle: true }).catch(
    (error: unknown) => {
      if (!(error instanceof WaitTimeoutError) || errors.length === 0) throw error;
      throw new LabError(error.message, joinHints(formatProblemFixes(errors, lab.guests), '\n  '));
    },
  );
  for (const { message } of risksByNode.get(guest.name) ?? []) emitNotice(context.session, `warning: ${message}`);
}

class WaitTimeoutError extends LabError {}

const busyMessage = 'the cluster is still starting or stopping resources';

/** The delay before polling the other nodes, since the first node's response is often enough. */
const headStartMs = 400;

/** Describes what is still outstanding, for use in a timeout message. Returns undefined once the wait is over. */
type ProblemFinder = (view: ClusterView, node: string) => Promise<string | undefined> | string | undefined;

/**
 * Polls all nodes in parallel until `findProblem` accepts one node's view. A hung node does not delay the wait.
 * @param except - a node to skip
 * @param untilIdle - whether the cluster must also have nothing left to start, stop or fence
 * @throws InterruptedError if the session is aborted
 * @throws LabError on timeout
 */
export async function pollClusterView(
  context: LabContext,
  findProblem: ProblemFinder,
  timeoutMs: number,
  { except = '', untilIdle = false } = {},
) {
  const { session, lab, hosts, place } = context;
  const { view: readView, isIdle, service } = getDrivers(lab).cluster;
  if (!isClusterManaged(lab) && !service) await assertClusterConfigured(context);
  // Wait anyway, because another run may be about to start the sandbox.
  if (lab.hosts.length === 1 && (await place.readStoppedHosts()).length > 0)
    emitNotice(session, advise('the sandbox is not running; to start it, run: ', labUp));
  const nodes = filterLabToNodes(lab).guests.filter(({ name }) => name !== except);
  // A single service view covers all nodes.
  const guests = service ? nodes.slice(0, 1) : nodes;
  const read = ({ name }: Guest) => service?.view((node) => hosts.host(node)) ?? readView(hosts.host(name));
  let lastProblem = 'the cluster is not responding on any node';
  const reportNewFailures = createFailureReporter(session);
  const controller = new AbortController();
  const signal = session.signal ? AbortSignal.any([session.signal, controller.signal]) : controller.signal;
  const watch = async (guest: Guest, n: number) => {
    if (n > 0) await setTimeout(headStartMs, undefined, { signal }).catch(() => undefined);
    const readOnce = async () => {
      // Ask first, because a view that is read earlier may predate the cluster's last action.
      const isBusy = untilIdle && isIdle && !(await isIdle(hosts.host(guest.name)));
      const view = await read(guest);
      // Ignore the default cluster started by Debian's package, whose only node is `node1`.
      if (view?.nodes?.includes(guest.name) === false) return undefined;
      if (view) reportNewFailures(view);
      const currentProblem = view && ((await findProblem(view, guest.name)) ?? (isBusy ? busyMessage : undefined));
      lastProblem = currentProblem ?? lastProblem;
      return view && currentProblem === undefined && { guest, view };
    };
    return pollIgnoringFailures(readOnce, timeoutMs, signal);
  };
  // Node fires a timer immediately if its delay exceeds 31 bits (about 24 days).
  const timeout = setTimeout(Math.min(timeoutMs, 2 ** 31 - 1), undefined, { signal }).catch(() => undefined);
  const first = Promise.race([timeout, ...guests.map(watch)]).finally(() => controller.abort());
  const match = await awaitWithProgress(session, () => lastProblem, first);
  if (match) return match;
  assertNotInterrupted(session);
  throw new WaitTimeoutError(`timed out after ${timeoutMs / 1000} s: ${lastProblem}`);
}

/** Returns a function that emits an event for each resource failure that it has not seen before. */
function createFailureReporter(session: Session): (view: ClusterView) => void {
  let known: ReadonlySet<string> | undefined;
  return ({ failed = [] }) => {
    // Failures in the first view predate the wait.
    const newFailures = known === undefined ? [] : failed.filter((text) => !known?.has(text));
    for (const message of newFailures) emitSessionEvent(session, { event: 'resource-failed', message });
    known = new Set([...(known ?? []), ...failed]);
  };
}

/** The lab has no cluster: lab.yaml sets `stack: none` without a service, and no guest is a Pacemaker node. */
export class NoClusterError extends LabError {}

/**
 * Checks that a user-managed cluster exists, since waiting for it would otherwise never succeed.
 * @throws NoClusterError if no guest is a cluster node
 */
async function assertClusterConfigured({ lab, hosts }: LabContext): Promise<void> {
  const { isNode } = getDrivers(lab).cluster;
  const probes = filterLabToNodes(lab).guests.map(async (guest) => {
    if (!(await isNode?.(hosts.host(guest.name), guest))) throw new LabError(`${guest.name} is not a cluster node`);
  });
  // Stop at the first node found, because others may hang.
  const failure = await Promise.any(probes).catch((error: unknown) => error as AggregateError);
  if (!failure) return;
  const reasons = failure.errors.slice(0, 3).map(getErrorMessage).join('; ');
  throw new NoClusterError(
    `${lab.name} has no cluster: ${reasons}`,
    'for a service without Pacemaker, set cluster.health and cluster.units in lab.yaml ' +
      '(see docs/guides/without-pacemaker.md)\n' +
      '  for Pacemaker, set cluster.stack, or create the cluster yourself, for example with pcs cluster setup',
  );
}

/**
 * Reads the cluster state from a node that has quorum.
 * @throws LabError if no such node responds within a minute
 */
export async function readQuorateView(context: LabContext): Promise<ClusterView> {
  const findProblem: ProblemFinder = ({ quorate, troubles }) =>
    quorate ? undefined : (troubles?.join('; ') ?? 'the cluster has no quorum');
  return (await pollClusterView(context, findProblem, 60_000)).view;
}

/** @throws InvalidInputError if the cluster has no such resource, group or clone */
export function assertResourceExists(view: ClusterView, id: string): void {
  if (listClusterResourceIds(view).includes(id)) return;
  throw invalidInput(
    'RESOURCE',
    `unknown resource "${id}"; available resources: ${listClusterResourceIds(view).join(', ')}`,
  );
}

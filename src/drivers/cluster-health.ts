import { type Lab, scopeLabToHost } from '../config/lab.ts';
import { filterLabToNodes, type NodesOnlyLab } from '../config/nodes.ts';
import { catchLabError, getFirstLine } from './checks/check.ts';
import { LabError } from '../model/errors.ts';
import type { HostReaders } from '../model/step.ts';
import { isBootstrapComplete } from '../steps/bootstrap.ts';
import { flatMapAsync } from '../util/async-arrays.ts';
import {
  type ClusterProblem,
  createHealthCheckProblem,
  createMissingNodeProblem,
  createPartialBuildProblem,
  listMembershipProblems,
  problemAreas,
} from './clusters/problems.ts';
import type { ClusterView } from './clusters/view.ts';
import { getDrivers } from './index.ts';
import { applyClusterMembership, isClusterManaged } from './manual-cluster.ts';
import { labCommand } from '../model/hint.ts';

/* Every command that judges a cluster's health gets its list of problems from here. */

interface HealthReadOptions {
  /** The view of `readers.host`, or that of a service without Pacemaker, if the caller has just read it. */
  readonly view?: ClusterView;
  /** Set by the commands that do not test the fence daemon themselves. */
  readonly withFenceDaemon?: boolean;
}

/**
 * Reads the cluster as `readers.host` sees it, and lists its problems in causal order. Only online nodes are queried.
 * @throws LabError if a read fails
 */
export async function readClusterProblems(
  lab: Lab,
  readers: HostReaders,
  options: HealthReadOptions = {},
): Promise<readonly ClusterProblem[]> {
  const { cluster, fencing } = getDrivers(lab);
  const view = options.view ?? (await (cluster.service?.view(readers.on) ?? cluster.view(readers.host)));
  if (!view) return [createMissingNodeProblem(`the cluster is not running on ${readers.host.name}`)];
  if (view.troubles) {
    if (view.troubles.length === 0) return readBootstrapProblems(lab, readers);
    const guest = view.nodes?.find((name) => !view.online.includes(name)) ?? readers.host.name;
    return view.troubles.map((message) => createHealthCheckProblem({ guest, message }));
  }

  // A user-managed cluster has its own node list, and may have no fence devices yet.
  const isManaged = isClusterManaged(lab);
  const nodes = filterLabToNodes(isManaged ? lab : applyClusterMembership(lab, [view]));
  const membership = listMembershipProblems(
    view,
    isManaged ? nodes.guests.map(({ name }) => name) : (view.nodes ?? []),
  );
  const usesFenceDaemon = isManaged || (view.fenceDevices ?? []).length > 0;
  // A node that is missing or due to be fenced may not respond.
  const members = view.online.filter((name) => !view.unclean?.includes(name));
  const [inDaemon, inBootstrap, inStack = []] = await Promise.all([
    options.withFenceDaemon && usesFenceDaemon && membership.length === 0
      ? readFenceDaemonProblems(nodes, readers)
      : [],
    readBootstrapProblems(lab, readers),
    cluster.readProblems?.(readers, nodes, fencing.agents(lab), members),
  ]);
  const problems = [...membership, ...inDaemon, ...inBootstrap, ...inStack];
  return problemAreas.flatMap((area) => problems.filter((problem) => problem.area === area));
}

/** Like `readClusterProblems`, but if a read fails, returns an `unreadable` problem instead of throwing. */
export async function readClusterProblemsOrFailure(
  lab: Lab,
  readers: HostReaders,
  options: HealthReadOptions,
): Promise<readonly ClusterProblem[]> {
  const problems = await catchLabError(() => readClusterProblems(lab, readers, options));
  if (!(problems instanceof LabError)) return problems;
  const message = `cannot tell whether the cluster is healthy: ${getFirstLine(problems.message)}`;
  const fix = { message: 'find the cause', command: labCommand('doctor') };
  return [{ name: 'unreadable', area: 'membership', severity: 'pending', message, fix }];
}

async function readBootstrapProblems(lab: Lab, { host }: HostReaders): Promise<readonly ClusterProblem[]> {
  if (!lab.cluster.bootstrap?.length || (await isBootstrapComplete(host))) return [];
  return [createPartialBuildProblem('cluster.bootstrap has not finished')];
}

/** Finds the first broken layer between the nodes and each host's fence daemon. No fence request is sent. */
function readFenceDaemonProblems(lab: NodesOnlyLab, readers: HostReaders): Promise<readonly ClusterProblem[]> {
  return flatMapAsync(lab.hosts, async ({ name }) => {
    const checks = getDrivers(lab).fencing.checks(filterLabToNodes(scopeLabToHost(lab, name)));
    const findings = await Promise.all(checks.map((check) => check.run(readers)));
    const cause = findings.find(({ state }) => state === 'broken')?.cause;
    return cause ? [{ ...cause, area: 'fencing', severity: 'error' } as const] : [];
  });
}

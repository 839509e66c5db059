import { type Problem, type Fix, formatFixCommand } from '../checks/check.ts';
import { HEALTH_CHECK_PATH } from '../../config/paths.ts';
import { joinWithAnd } from '../../util/text.ts';
import type { ClusterView, ServiceNodeHealth } from './view.ts';
import { advise, labRestart, labSsh, labUp, type Hint, formatHint, uniqueHints, verbatim } from '../../model/hint.ts';

/* The definition of healthy: a cluster is healthy if it has no problems other than warnings. */

/** The parts of a cluster, in causal order. */
export const problemAreas = ['membership', 'fencing', 'resources'] as const;

interface ProblemSubject {
  readonly area: (typeof problemAreas)[number];
  /** The primitive that has failed, if that is the problem. */
  readonly failedResource?: string;
}

/** Something that keeps a cluster from being healthy. It is `pending` if it may go away by itself. */
export type ClusterError = Problem & ProblemSubject & { readonly severity: 'error' | 'pending' };

/** Something that the user has asked for, such as a standby, that the cluster has recovered from, or a risk. */
export type ClusterWarning = Omit<Problem, 'fix'> &
  ProblemSubject & {
    readonly severity: 'warning';
    readonly fix?: Fix;
    /** Set for a current weakness that the user has not asked for. `lab wait` and `lab check` report only these. */
    readonly isRisk?: true;
  };

export type ClusterProblem = ClusterError | ClusterWarning;

/** Returns the problems that make a cluster unhealthy. */
export const listErrors = (problems: readonly ClusterProblem[]): readonly ClusterError[] =>
  problems.filter((problem) => problem.severity !== 'warning');

/** Whether a problem is a warning with `isRisk`. */
export const isRiskWarning = (problem: ClusterProblem): boolean =>
  problem.severity === 'warning' && problem.isRisk === true;

/** Returns the reasons why a cluster cannot fence a node, even if the user has asked for that. */
export const listFencingProblems = (problems: readonly ClusterProblem[]): readonly ClusterProblem[] =>
  problems.filter(({ area, name }) => area === 'fencing' || name === 'fencing-pending');

/** Joins the problems' messages. */
export const describeProblems = (problems: readonly ClusterProblem[]): string =>
  problems.map(({ message }) => message).join('; ');

/**
 * Formats a fix as a hint: `to retry web, run: lab ssh molly -- crm_resource --cleanup`.
 * @param guests - the machines that `lab ssh` can reach
 */
export function formatProblemFix(fix: Fix, guests: readonly { readonly name: string }[]): Hint {
  const { message, command, where } = fix;
  const guest = guests.find(({ name }) => name === where);
  if (!guest) return advise('to ', message, ', run: ', formatFixCommand(fix));
  // Words reach the guest as they are, whereas a single argument is a shell command.
  const text = formatHint(command);
  const ssh = text.includes(' && ') ? labSsh(guest.name, text) : verbatim(labSsh(guest.name), ` ${text}`);
  return advise('to ', message, ', run: ', ssh);
}

/** Formats the problems' fixes, without repeating any. */
export const formatProblemFixes = (problems: readonly ClusterProblem[], guests: readonly { readonly name: string }[]) =>
  uniqueHints(problems.flatMap(({ fix }) => (fix ? formatProblemFix(fix, guests) : [])));

const upFix: Fix = { message: 'bring all nodes online', command: labUp };

/** Creates the problem of nodes that are not in the cluster. */
export const createMissingNodeProblem = (message: string): ClusterError => ({
  name: 'node-missing',
  area: 'membership',
  severity: 'pending',
  message,
  fix: upFix,
});

/** Creates the problem of a cluster that lacks a part of lab.yaml, because `lab up` has not got that far. */
export const createPartialBuildProblem = (message: string): ClusterError => ({
  name: 'partially-built',
  area: 'resources',
  severity: 'error',
  message,
  fix: { message: 'finish building the lab', command: labUp },
});

/** Creates the problem of a `cluster.health` program that does not succeed on a node. */
export const createHealthCheckProblem = ({
  guest,
  message,
}: Pick<ServiceNodeHealth, 'guest' | 'message'>): ClusterError => ({
  name: 'health-check-fails',
  area: 'resources',
  severity: 'pending',
  message,
  fix: { message: 'repeat the health check', command: HEALTH_CHECK_PATH, where: guest },
});

/**
 * Lists the problems with a cluster's nodes and quorum.
 * @param nodes - the guests that must be in the cluster
 */
export function listMembershipProblems(view: ClusterView, nodes: readonly string[]): readonly ClusterError[] {
  const { online, quorate, unclean = [] } = view;
  const common = { area: 'membership', severity: 'pending' } as const;
  const absent = nodes.filter((name) => !online.includes(name));
  const problems: ClusterError[] = [];
  // A lost node can come back online before it has been fenced.
  if (unclean.length > 0)
    problems.push({
      ...common,
      name: 'fencing-pending',
      message: `fencing of ${joinWithAnd(unclean)} is pending`,
      fix: { message: 'restart the guests', command: labRestart },
    });
  if (absent.length > 0) problems.push(createMissingNodeProblem(`missing from the cluster: ${joinWithAnd(absent)}`));
  else if (!quorate)
    problems.push({ ...common, name: 'not-quorate', message: 'the cluster does not have quorum', fix: upFix });
  return problems;
}

import type { Lab } from '../../../../config/lab.ts';
import { type Element, findElement, getChildElements, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import { createCommandFix } from '../../../checks/check.ts';
import type { ClusterProblem } from '../../problems.ts';
import { findElementsByTag, getElementId, parseCibScore } from '../cib-attributes.ts';
import { listUniqueResourceIds } from '../cluster/settings.ts';
import { isWithinGracePeriod, listPromotableClones } from './promotion.ts';

/*
 * Decides, for every command, whether a replica can take over from its primary. It can if its agent has set a
 * promotion score of at least 0. successors.ts finds the replicas that can do so without one.
 */

/** A promotable clone with one primary, and with replicas of which none can take over. */
export interface UnreadyClone {
  readonly id: string;
  readonly primitives: readonly string[];
  /** The primitives' agents, such as `ocf:heartbeat:pgsql`. */
  readonly agents: readonly string[];
  /** The node on which it is promoted. */
  readonly primary: string;
  /** The nodes that run a replica, and on which the configuration allows a promotion. */
  readonly replicas: readonly string[];
  /** Whether the agent has given every replica a negative score. Otherwise, some have none. */
  readonly isRefused: boolean;
  /** See `isWithinGracePeriod`. */
  readonly isRecent: boolean;
}

/** Which instances can be promoted. Those without a score count only after `addUnscoredSuccessors`. */
export interface ReplicaReadiness {
  /** The nodes on which each primitive may be promoted, whether or not it runs there. */
  readonly promotionCandidates: ReadonlyMap<string, readonly string[]>;
  readonly unreadyClones: readonly UnreadyClone[];
}

interface PromotionScore {
  readonly resource: string;
  readonly node: string;
  readonly score: number;
}

/** A promotion score is the node attribute `master-PRIMITIVE` (crm_attribute(8), --promotion). */
function parsePromotionScores(root: Element): readonly PromotionScore[] {
  return getChildElements(findElement(root, 'node_attributes'), 'node').flatMap((node) =>
    getChildElements(node, 'attribute').flatMap(({ attributes: { name = '', value } }) => {
      const [, resource] = /^master-([^:]+)/.exec(name) ?? [];
      return resource === undefined ? [] : { resource, node: node.attributes.name ?? '', score: parseCibScore(value) };
    }),
  );
}

/** Lists the nodes that are online, and neither in standby nor due to be fenced. */
const listAvailableNodes = (root: Element): readonly string[] =>
  getChildElements(findElement(root, 'nodes'), 'node').flatMap(
    ({ attributes: { name = '', online, standby, unclean } }) =>
      online === 'true' && standby !== 'true' && unclean !== 'true' ? name : [],
  );

/** Lists the nodes on which a constraint forbids a clone to run or to be promoted. */
function listBannedNodes(root: Element, clone: Element): readonly string[] {
  const ids = listUniqueResourceIds(listSelfAndDescendants(clone).filter(({ name }) => name !== 'node'));
  return getChildElements(findElement(root, 'bans'), 'ban').flatMap(
    ({ attributes: { resource = '', node = '', weight } }) =>
      ids.includes(resource) && parseCibScore(weight) <= parseCibScore('-INFINITY') ? node : [],
  );
}

/** A clone without a primary or without replicas has other problems, or is configured that way. */
function findUnreadyClone(root: Element, clone: Element, scores: readonly PromotionScore[]): UnreadyClone | undefined {
  const instances = findElementsByTag(clone, 'resource');
  const available = listAvailableNodes(root);
  const listNodes = (role: string) => {
    const nodes = instances
      .filter(({ attributes }) => attributes.role === role && attributes.managed === 'true')
      .filter(({ attributes }) => attributes.failed !== 'true')
      .flatMap((instance) => getChildElements(instance, 'node').map(({ attributes }) => attributes.name));
    return available.filter((name) => nodes.includes(name));
  };
  const [primary, ...otherPrimaries] = listNodes('Promoted');
  const banned = listBannedNodes(root, clone);
  const replicas = listNodes('Unpromoted').filter((node) => node !== primary && !banned.includes(node));
  if (primary === undefined || otherPrimaries.length > 0 || replicas.length === 0) return undefined;

  const primitives = listUniqueResourceIds(instances);
  const replicaScores = scores.filter(({ resource, node }) => primitives.includes(resource) && replicas.includes(node));
  if (replicaScores.some(({ score }) => score >= 0)) return undefined;
  return {
    id: getElementId(clone),
    primitives,
    agents: [...new Set(instances.map(({ attributes }) => attributes.resource_agent ?? ''))],
    primary,
    replicas,
    isRefused: replicas.every((replica) => replicaScores.some(({ node }) => node === replica)),
    isRecent: primitives.some((id) => isWithinGracePeriod(root, id)),
  };
}

/** Reads what the agents' scores alone show from the output of crm_mon(8). */
export function parseReplicaReadiness(root: Element): ReplicaReadiness {
  const scores = parsePromotionScores(root);
  const eligible = Map.groupBy(
    scores.filter(({ score }) => score >= 0),
    ({ resource }) => resource,
  );
  return {
    promotionCandidates: new Map([...eligible].map(([id, own]) => [id, own.map(({ node }) => node)])),
    unreadyClones: listPromotableClones(root).flatMap((clone) => findUnreadyClone(root, clone, scores) ?? []),
  };
}

/** Explains why a clone cannot fail over. */
export const describeUnreadyClone = ({ id, primary, replicas, isRefused }: UnreadyClone): string =>
  `no ${id} replica can take over from ${primary}: ` +
  `the agent has set ${isRefused ? 'a negative' : 'no usable'} promotion score on ${joinWithAnd(replicas)}`;

/** The name of the problem, and of the risk in `cluster.accept`. `lab check` has a violation of the same name. */
export const unreadyCloneProblem = 'no-promotable-replica';

/** Whether lab.yaml accepts that no replica has a score, as when the agent sets one only after a failure. */
export const isUnreadyReplicaAccepted = ({ cluster }: Pick<Lab, 'cluster'>): boolean =>
  cluster.accept?.[unreadyCloneProblem] !== undefined;

/**
 * Lists the clones that cannot fail over.
 * @param node - where the fix is to be run
 */
export function listReplicaProblems(
  { unreadyClones }: ReplicaReadiness,
  node: string,
  isAccepted: boolean,
): readonly ClusterProblem[] {
  const fix = createCommandFix('see the promotion scores', node, ['crm_mon', '-1', '--show-node-attributes']);
  const common = { name: unreadyCloneProblem, area: 'resources' } as const;
  const advice = `; if it sets one only after the primary has failed, add ${unreadyCloneProblem} to cluster.accept`;
  return unreadyClones.map((clone): ClusterProblem => {
    const message = describeUnreadyClone(clone);
    if (isAccepted) return { ...common, severity: 'warning', message: `${message} (accepted in lab.yaml)` };
    return { ...common, severity: 'pending', message: clone.isRecent ? message : message + advice, fix };
  });
}

import { type Element, findElement, getChildElements } from '../../../../formats/xml.ts';
import type { HostReader } from '../../../../model/host.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import { createCommandFix } from '../../../checks/check.ts';
import type { ClusterProblem } from '../../problems.ts';
import { findElementsByTag, getElementId, parseCibScore } from '../cib-attributes.ts';
import { listSelfAndDescendants } from '../cib.ts';
import { listUniqueResourceIds } from '../cluster/settings.ts';
import { isWithinGracePeriod, listPromotableClones } from './promotion.ts';

/*
 * Decides, for every command, whether a replica can take over from its primary. It can if its agent has set a
 * promotion score of at least 0, or if the scheduler would promote it anyway, because constraints add to that score.
 */

/** A promotable clone with one primary, and with replicas of which none can take over. */
export interface UnreadyClone {
  readonly id: string;
  readonly primitives: readonly string[];
  /** The node on which it is promoted. */
  readonly primary: string;
  /** The nodes that run a replica, and on which the configuration allows a promotion. */
  readonly replicas: readonly string[];
  /** Whether the agent has given every replica a negative score. Otherwise, some have none. */
  readonly isRefused: boolean;
  /** See `isWithinGracePeriod`. */
  readonly isRecent: boolean;
}

/** Which instances can be promoted. Those that rely on constraints count only after `addScheduledSuccessors`. */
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

/** A line of crm_simulate's transition summary: `* Promote db:0 ( Unpromoted -> Promoted frederick )`. */
const promotionPattern = /^ *\* Promote +([^\s:]+)\S* +\(.* Promoted (\S+) \)(?!.*blocked)/gm;

/** Returns the node that the scheduler would promote if the primary's node left. The cluster is not affected. */
async function readSuccessor(host: Pick<HostReader, 'read'>, clone: UnreadyClone): Promise<string | undefined> {
  const { stdout } = await host.read(['crm_simulate', '--live-check', '--run', `--node-down=${clone.primary}`]);
  return [...stdout.matchAll(promotionPattern)].find(([, id = '']) => clone.primitives.includes(id))?.[2];
}

/**
 * Asks the scheduler about each unready clone, and adds the replicas that it would promote. Runs no command if all
 * clones are ready. A clone stays unready if the simulation fails.
 */
export async function addScheduledSuccessors<State extends ReplicaReadiness>(
  host: Pick<HostReader, 'read'>,
  state: State,
): Promise<State> {
  const promotionCandidates = new Map(state.promotionCandidates);
  const unreadyClones: UnreadyClone[] = [];
  for (const clone of state.unreadyClones) {
    const successor = await readSuccessor(host, clone);
    if (successor === undefined) unreadyClones.push(clone);
    else
      for (const id of clone.primitives)
        promotionCandidates.set(id, [...(promotionCandidates.get(id) ?? []), successor]);
  }
  return { ...state, promotionCandidates, unreadyClones };
}

/** Explains why a clone cannot fail over. */
export const describeUnreadyClone = ({ id, primary, replicas, isRefused }: UnreadyClone): string =>
  `no ${id} replica can take over from ${primary}: ` +
  `the agent has set ${isRefused ? 'a negative' : 'no usable'} promotion score on ${joinWithAnd(replicas)}`;

/**
 * Lists the clones that cannot fail over. A negative score is the agent's refusal. A missing one is only a warning
 * after the grace period, because some agents set scores only once the primary has failed.
 * @param node - where the fix is to be run
 */
export function listReplicaProblems({ unreadyClones }: ReplicaReadiness, node: string): readonly ClusterProblem[] {
  const fix = createCommandFix('see the promotion scores', node, ['crm_mon', '-1', '--show-node-attributes']);
  return unreadyClones.map((clone): ClusterProblem => {
    const message = describeUnreadyClone(clone);
    const common = { area: 'resources', fix } as const;
    if (clone.isRefused) return { ...common, severity: 'pending', name: 'replica-not-ready', message };
    const unscored = { ...common, name: 'replica-unscored', message };
    return clone.isRecent ? { ...unscored, severity: 'pending' } : { ...unscored, severity: 'warning', isRisk: true };
  });
}

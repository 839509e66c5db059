import { getElementId, parseCibScore } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { joinWithAnd } from '../../../util/text.ts';
import type { TopLevelResource, ConfigRisk } from '../inspection.ts';
import { isCibFalse } from '../../../drivers/clusters/pacemaker/cib.ts';
import { collectRisks, type PossibleRisk } from './collect-risks.ts';
import {
  followResourceLinks,
  isSequentialSet,
  listConstraintPairs,
  listResourceSets,
  listSetMemberIds,
} from './constraint-pairs.ts';
import { type CibWithStatus } from './resources.ts';
import { listConstraintsByKind } from './resource-links.ts';
import type { ClusterWithMeta } from './resource-meta.ts';

const isInterleaved = ({ getMeta }: ClusterWithMeta, { id }: TopLevelResource): boolean =>
  !isCibFalse(getMeta(id, 'interleave') ?? 'false');

/** Finds the top-level resource that has this ID or contains a primitive with it. */
const findOwner = (resources: readonly TopLevelResource[], id?: string) =>
  resources.find((resource) => resource.id === id || resource.primitives.some((primitive) => primitive.id === id));

/** Lists the pairs of top-level resources that constraints of one kind relate, with resource sets expanded. */
const listDependencies = (cluster: CibWithStatus, resources: readonly TopLevelResource[], kind: string) =>
  listConstraintsByKind(cluster.cib, kind).flatMap(({ constraint, resources: mentioned }) =>
    listConstraintPairs(cluster.cib, constraint).flatMap((attributes) => {
      const primary = findOwner(resources, attributes.first ?? attributes['with-rsc']);
      const dependent = findOwner(resources, attributes.then ?? attributes.rsc);
      const hasSets = listResourceSets(cluster.cib, constraint).length > 0;
      return primary && dependent && primary !== dependent
        ? { attributes, primary, dependent, mentioned, hasSets }
        : [];
    }),
  );

type Dependencies = ReturnType<typeof listDependencies>;

const listColocations = (cluster: CibWithStatus, resources: readonly TopLevelResource[]) =>
  listDependencies(cluster, resources, 'rsc_colocation').filter(
    ({ attributes }) => parseCibScore(attributes.score) >= 0,
  );

/** Whether a chain of dependencies, each in either direction, connects two resources. */
function areConnected(dependencies: Dependencies, a: TopLevelResource, b: TopLevelResource): boolean {
  const links = dependencies.flatMap(
    ({ primary, dependent }) =>
      [
        [primary, dependent],
        [dependent, primary],
      ] as const,
  );
  return followResourceLinks([a], links).includes(b);
}

/** Whether one resource waits for the other, or an order constraint deliberately starts them in parallel. */
function areOrdered(orders: Dependencies, a: TopLevelResource, b: TopLevelResource): boolean {
  const links = orders.map(({ primary, dependent }) => [primary, dependent] as const);
  return (
    orders.some(({ mentioned }) => mentioned.includes(a.id) && mentioned.includes(b.id)) ||
    followResourceLinks([a], links).includes(b) ||
    followResourceLinks([b], links).includes(a)
  );
}

/** A set with sequential=false relates its members only to other sets, so on its own it does nothing. */
function findIneffectiveColocations(
  cluster: CibWithStatus,
  resources: readonly TopLevelResource[],
): readonly ConfigRisk[] {
  const colocations = listColocations(cluster, resources);
  return listConstraintsByKind(cluster.cib, 'rsc_colocation').flatMap(({ constraint }): readonly ConfigRisk[] => {
    const [set, otherSet] = listResourceSets(cluster.cib, constraint);
    if (!set || otherSet || isSequentialSet(set)) return [];
    const ids = listSetMemberIds(cluster.cib, set);
    const [first, ...others] = ids.flatMap((id) => findOwner(resources, id) ?? []);
    if (!first || others.every((other) => areConnected(colocations, first, other))) return [];
    const isNegative = parseCibScore(set.attributes.score ?? constraint.attributes.score) < 0;
    const message =
      `${getElementId(set)} has sequential=false and is the only set in ${getElementId(constraint)}, ` +
      `so ${joinWithAnd(ids)} may run on ${isNegative ? 'the same node' : 'different nodes'}`;
    return [{ message, resource: first.id, explains: isNegative ? undefined : 'not-colocated' }];
  });
}

/** Whether this is the first pair from its constraint with these values. A set's settings are reported only once. */
function isFirstWithValues(all: Dependencies, pair: Dependencies[number], ...names: readonly string[]): boolean {
  return (
    pair === all.find((other) => ['id', ...names].every((name) => other.attributes[name] === pair.attributes[name]))
  );
}

/** Finds colocation constraints that express only part of what is usually intended. */
function findColocationRisks(cluster: CibWithStatus, resources: readonly TopLevelResource[]): readonly ConfigRisk[] {
  const orders = listDependencies(cluster, resources, 'rsc_order');
  const colocations = listColocations(cluster, resources);
  return colocations.flatMap((pair) => {
    const { attributes, dependent: follower, primary: other, hasSets } = pair;
    const { id = '', score = '0' } = attributes;
    // Neighbours in a set need not depend on each other: a filesystem and a virtual IP may both precede a server.
    const hasOrder = (hasSets ? areConnected : areOrdered)(orders, follower, other);
    // The other instances of a clone are serving anyway, so its virtual IP need not wait for anything.
    const isFrontForClone = !other.isSingle && follower.primitives.every(({ kind }) => kind === 'virtual-ip');
    const hasRole = /^(Promoted|Master|Unpromoted|Slave)$/.test(attributes['with-rsc-role'] ?? '');
    const missingRole = hasSets ? `role=Promoted on a set for ${other.id}` : 'with-rsc-role=Promoted';
    const risks: readonly PossibleRisk[] = [
      parseCibScore(score) < 1_000_000 &&
        isFirstWithValues(colocations, pair, 'score') && {
          explains: 'not-colocated',
          message:
            `colocation constraint ${id} has a finite score (${score}), ` +
            `so ${follower.id} may run without ${other.id}`,
        },
      other.isPromotable &&
        !follower.isPromotable &&
        follower.isSingle &&
        !hasRole && {
          explains: 'not-colocated',
          message:
            `colocation constraint ${id} is missing ${missingRole}, ` +
            `so ${follower.id} may be placed with an unpromoted instance of ${other.id}`,
        },
      !hasOrder &&
        !isFrontForClone && {
          explains: 'action-failed',
          message:
            `${follower.id} and ${other.id} are colocated but have no order constraint, ` +
            'so they start and stop in parallel',
        },
    ];
    return collectRisks(risks, follower.id);
  });
}

/** Finds order constraints that express only part of what is usually intended. */
function findOrderRisks(cluster: ClusterWithMeta, resources: readonly TopLevelResource[]): readonly ConfigRisk[] {
  const orders = listDependencies(cluster, resources, 'rsc_order');
  return orders.flatMap((pair) => {
    const { attributes, primary: first, dependent: then, hasSets } = pair;
    const { id = '', kind, score, symmetrical = 'true' } = attributes;
    // Such a constraint only keeps actions from overlapping.
    if (kind === 'Serialize') return [];
    const hasOtherOrder = orders.some(
      (other) => other.attributes.id !== id && [first.id, then.id].every((named) => other.mentioned.includes(named)),
    );
    const missingAction = hasSets ? `action=promote on a set for ${first.id}` : 'first-action=promote';
    const isColocated = then.partners.includes(first.id);
    const risks: readonly PossibleRisk[] = [
      !isColocated &&
        !isCibFalse(attributes['require-all']) &&
        first.isSingle &&
        then.isSingle && {
          explains: 'not-colocated',
          message: `${then.id} starts after ${first.id}, but no colocation constraint keeps them on the same node`,
        },
      // A colocation constraint already keeps one from running without the other, and a stop order starts nothing.
      (kind === 'Optional' || score === '0') &&
        !isColocated &&
        !/^(stop|demote)$/.test(attributes['then-action'] ?? attributes['first-action'] ?? '') &&
        isFirstWithValues(orders, pair, 'kind', 'score') && {
          explains: 'unreachable',
          message: `order constraint ${id} is optional, so ${then.id} may run without ${first.id}`,
        },
      isCibFalse(symmetrical) &&
        !hasOtherOrder &&
        isFirstWithValues(orders, pair) &&
        `order constraint ${id} is not symmetrical, so ${first.id} may stop before ${then.id}`,
      !first.isSingle &&
        !then.isSingle &&
        !isInterleaved(cluster, then) &&
        `${then.id} is missing interleave=true, so it restarts on all nodes when ${first.id} stops on any one node`,
      isColocated &&
        first.isPromotable &&
        then.isSingle &&
        !then.isPromotable &&
        (attributes['first-action'] ?? 'start') === 'start' && {
          explains: 'action-failed',
          message:
            `constraint ${id} is missing ${missingAction}, ` + `so ${then.id} may start before ${first.id} is promoted`,
        },
    ];
    return collectRisks(risks, then.id);
  });
}

/** Finds colocation and order constraints that do less than they appear to. */
export const findConstraintRisks = (
  cluster: ClusterWithMeta,
  resources: readonly TopLevelResource[],
): readonly ConfigRisk[] => [
  ...findIneffectiveColocations(cluster, resources),
  ...findColocationRisks(cluster, resources),
  ...findOrderRisks(cluster, resources),
];

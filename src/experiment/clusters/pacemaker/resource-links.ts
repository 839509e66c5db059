import { findElementsByTag, getElementId } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { listConstrainedIds } from '../../../drivers/clusters/pacemaker/resource-file/links.ts';
import { type Element, findElement, getChildElements } from '../../../formats/xml.ts';
import type { TopLevelResource } from '../inspection.ts';
import { type ConstraintPair, listConstraintPairs, listResourceSets, listSetMemberIds } from './constraint-pairs.ts';

/* How a CIB's constraints tie its top-level resources to each other and to nodes. */

/** Returns the IDs of a resource and everything that it contains. */
export const listNestedResourceIds = (top: Element): readonly string[] =>
  [top, ...findElementsByTag(top, 'group'), ...findElementsByTag(top, 'primitive')].map(getElementId);

/** Returns the groups, clones and primitives that have no parent resource. */
export const listTopLevelResourceElements = (cib: Element): readonly Element[] =>
  getChildElements(findElement(cib, 'configuration', 'resources')).filter(({ name }) => name !== 'template');

/** Builds a lookup from resource IDs to the IDs of their top-level resources, in document order. */
function indexOwners(cib: Element): (ids: readonly (string | undefined)[]) => readonly string[] {
  const owners = new Map(
    listTopLevelResourceElements(cib).flatMap((top, position) => {
      const owner = { id: getElementId(top), position };
      return listNestedResourceIds(top).map((id) => [id, owner] as const);
    }),
  );
  return (ids) =>
    [...new Set(ids.flatMap((id = '') => owners.get(id) ?? []))]
      .sort((a, b) => a.position - b.position)
      .map(({ id }) => id);
}

/** Returns the constraints of one kind, each with the IDs of the top-level resources that it refers to. */
export function listConstraintsByKind(cib: Element, kind: string) {
  const configuration = findElement(cib, 'configuration');
  const listOwners = indexOwners(cib);
  return getChildElements(findElement(configuration, 'constraints'), kind).map((constraint) => ({
    constraint,
    resources: listOwners(listConstrainedIds(configuration, constraint)),
  }));
}

/** Checks whether a constraint keeps two resources apart, or concerns only a replica. */
const isSeparating = ({ score, kind, 'rsc-role': role = '', 'with-rsc-role': otherRole = '' }: ConstraintPair) =>
  score?.startsWith('-') === true || kind === 'Serialize' || /Unpromoted|Slave/.test(role + otherRole);

/** Lists the groups of resources that a constraint ties directly to each other. */
function listTies(cib: Element, constraint: Element): readonly (readonly (string | undefined)[])[] {
  const [set, otherSet] = listResourceSets(cib, constraint);
  // A lone set shows that its members belong together, even if `sequential=false` makes it ineffective.
  if (set && !otherSet)
    return isSeparating({ ...constraint.attributes, ...set.attributes }) ? [] : [listSetMemberIds(cib, set)];
  return listConstraintPairs(cib, constraint)
    .filter((pair) => !isSeparating(pair))
    .map((pair) => [pair.rsc, pair['with-rsc'], pair.first, pair.then]);
}

/** Maps each ID to all the IDs that share a group with it, including itself. */
function indexNeighbors(groups: readonly (readonly string[])[]): ReadonlyMap<string, readonly string[]> {
  const neighbors = new Map<string, string[]>();
  for (const group of groups) for (const id of group) neighbors.getOrInsert(id, []).push(...group);
  return neighbors;
}

/** Builds a lookup from a top-level resource to its direct neighbours through constraints of this kind. */
function indexDirectLinks(cib: Element, kind: string): (id: string) => readonly string[] {
  const listOwners = indexOwners(cib);
  const ties = listConstraintsByKind(cib, kind).flatMap(({ constraint }) => listTies(cib, constraint));
  const neighbors = indexNeighbors(ties.map(listOwners));
  return (id) => listOwners(neighbors.get(id) ?? []).filter((other) => other !== id);
}

/** Builds a lookup from a top-level resource to those colocated with it, directly or transitively. */
function indexPartners(cib: Element): (id: string) => readonly string[] {
  const colocations = listConstraintsByKind(cib, 'rsc_colocation').filter(
    ({ constraint }) => !constraint.attributes.score?.startsWith('-'),
  );
  const neighbors = indexNeighbors(colocations.map(({ resources }) => resources));
  return (id) => {
    // The loop also visits items added during iteration.
    const found = new Set([id]);
    for (const member of found) for (const other of neighbors.get(member) ?? []) found.add(other);
    return [...found].slice(1);
  };
}

/** Lists the cluster nodes, without remote ones, in the output of crm_mon(8). */
export const listMemberNodeNames = (state: Element): readonly string[] =>
  getChildElements(findElement(state, 'nodes'), 'node')
    .filter(({ attributes: { type = 'member' } }) => type === 'member')
    .map(({ attributes: { name = '' } }) => name);

/** Builds a lookup from a top-level resource to the nodes that it is banned from. */
function indexBannedNodes(cib: Element, state: Element): (top: Element) => readonly string[] {
  // crm_mon includes bans that result from rules. It prints -INFINITY as -1000000.
  const allBans = getChildElements(findElement(state, 'bans'), 'ban')
    .map(({ attributes }) => attributes)
    .filter(({ weight }) => Number(weight) <= -1_000_000);
  const isOptIn = findElement(state, 'summary', 'cluster_options')?.attributes['symmetric-cluster'] === 'false';
  const allLocations = listConstraintsByKind(cib, 'rsc_location');
  return (top) => {
    const ids = listNestedResourceIds(top);
    const bans = allBans.flatMap(({ resource = '', node = '' }) => (ids.includes(resource) ? node : []));
    if (!isOptIn) return bans;
    const locations = allLocations.filter(({ resources }) => resources.includes(getElementId(top)));
    // A location without a node has a rule, which may allow any node.
    const isAllowed = (node: string) =>
      locations.some(({ constraint }) => (constraint.attributes.node ?? node) === node);
    return [...bans, ...listMemberNodeNames(state).filter((node) => !isAllowed(node))];
  };
}

/** A top-level resource's colocations, orderings and bans. */
export type ResourceLinks = Pick<TopLevelResource, 'partners' | 'colocatedWith' | 'orderedWith' | 'banned'>;

/**
 * Reads the constraints once, and returns a function that looks up a top-level resource.
 * @param state - the output of crm_mon(8)
 */
export function indexResourceLinks(cib: Element, state: Element): (top: Element) => ResourceLinks {
  const listPartners = indexPartners(cib);
  const listColocated = indexDirectLinks(cib, 'rsc_colocation');
  const listOrdered = indexDirectLinks(cib, 'rsc_order');
  const listBannedNodes = indexBannedNodes(cib, state);
  return (top) => {
    const id = getElementId(top);
    return {
      partners: listPartners(id),
      colocatedWith: listColocated(id),
      orderedWith: listOrdered(id),
      banned: listBannedNodes(top),
    };
  };
}

import { getElementId, resolveIdRef } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { isCibFalse } from '../../../drivers/clusters/pacemaker/cib.ts';
import { type Element, getChildElements, findElement } from '../../../formats/xml.ts';
import { expandReference } from '../../../drivers/clusters/pacemaker/resource-file/links.ts';

/** The attributes of a colocation or order constraint between two resources. */
export type ConstraintPair = Readonly<Record<string, string | undefined>>;

export const listResourceSets = (cib: Element, constraint: Element): readonly Element[] =>
  getChildElements(constraint, 'resource_set').map((set) => resolveIdRef(cib, set));

const expand = (cib: Element, id: string) => expandReference(findElement(cib, 'configuration'), id);

export const listSetMemberIds = (cib: Element, set: Element): readonly string[] =>
  getChildElements(set, 'resource_ref').flatMap((reference) => expand(cib, getElementId(reference)));

export const isSequentialSet = ({ attributes }: Element) => !isCibFalse(attributes.sequential);

const listNeighbors = <T>(items: readonly T[]) => items.slice(1).map((item, n) => [items[n] as T, item] as const);

/**
 * Expands a colocation or order constraint into the equivalent constraints without sets or tags (Pacemaker
 * Explained, "Ordering Sets of Resources" and "Colocating Sets of Resources").
 */
export function listConstraintPairs(cib: Element, constraint: Element): readonly ConstraintPair[] {
  const sets = listResourceSets(cib, constraint);
  const isOrder = constraint.name === 'rsc_order';
  if (sets.length === 0) {
    const [primaryKey, dependentKey] = isOrder ? (['first', 'then'] as const) : (['with-rsc', 'rsc'] as const);
    const listIds = (key: string) => expand(cib, constraint.attributes[key] ?? '');
    return listIds(primaryKey).flatMap((primary) =>
      listIds(dependentKey).map((other) => ({
        ...constraint.attributes,
        [primaryKey]: primary,
        [dependentKey]: other,
      })),
    );
  }
  const toPair = (primary: string, dependent: string, { attributes: { action, role } }: Element) =>
    isOrder
      ? { first: primary, then: dependent, 'first-action': action }
      : { 'with-rsc': primary, rsc: dependent, 'with-rsc-role': role };
  // Within a set, the set's score or kind overrides the constraint's.
  const withinSets = sets
    .filter(isSequentialSet)
    .flatMap((set) =>
      listNeighbors(listSetMemberIds(cib, set)).map(([a, b]) => ({ ...set.attributes, ...toPair(a, b, set) })),
    );
  // A colocated set depends on the next set, whereas each of its members depends on the previous member.
  const betweenSets = listNeighbors(isOrder ? sets : sets.toReversed()).flatMap(([primary, dependent]) => {
    const primaries = listSetMemberIds(cib, primary).slice(isSequentialSet(primary) ? -1 : 0);
    const dependents = listSetMemberIds(cib, dependent).slice(0, isSequentialSet(dependent) ? 1 : undefined);
    const shared = { 'require-all': primary.attributes['require-all'] };
    return primaries.flatMap((a) => dependents.map((b) => ({ ...shared, ...toPair(a, b, primary) })));
  });
  return [...withinSets, ...betweenSets].map((pair) => ({
    ...constraint.attributes,
    ...pair,
    id: getElementId(constraint),
  }));
}

/** Lists the given resources and all those that can be reached from them by following links. */
export function followResourceLinks<T>(
  start: readonly T[],
  links: readonly (readonly [from: T, to: T])[],
): readonly T[] {
  // The loop also visits items added during iteration.
  const found = new Set(start);
  for (const item of found) for (const [from, to] of links) if (from === item) found.add(to);
  return [...found];
}

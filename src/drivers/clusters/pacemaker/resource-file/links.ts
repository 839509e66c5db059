import { type Element, getChildElements, XmlElement } from '../../../../formats/xml.ts';
import { findElementsByTag, getElementId } from '../cib-attributes.ts';
import { listSelfAndDescendants } from '../cib.ts';

/* How the resources in a CIB's `<configuration>` refer to each other. */

/** Lists the resources that a constraint's element names (Pacemaker Explained, "Resource Constraints"). */
export function listReferences({ name, attributes }: Element): readonly string[] {
  const keys = name === 'resource_ref' ? ['id'] : ['rsc', 'with-rsc', 'first', 'then'];
  return keys.flatMap((key) => attributes[key] ?? []);
}

/** Lists a resource and the groups, clones and bundles that contain it, from the inside out. */
export const listSelfAndParents = (item: unknown): readonly Element[] =>
  item instanceof XmlElement && item.name !== 'resources' ? [item, ...listSelfAndParents(item.parent)] : [];

const listResources = (configuration: Element) =>
  getChildElements(configuration, 'resources').flatMap(listSelfAndDescendants);

/** Like `listSelfAndParents`, for an ID. Empty for the members that Pacemaker generates for a bundle. */
export const listLineage = (configuration: Element, id: string): readonly Element[] =>
  listSelfAndParents(listResources(configuration).find((item) => getElementId(item) === id));

const listConstraints = (configuration: Element) =>
  getChildElements(configuration, 'constraints').flatMap((section) => getChildElements(section));

const listAllReferences = (constraint: Element) => listSelfAndDescendants(constraint).flatMap(listReferences);

/** Lists the constraints that name a resource, or a group or clone that contains it. */
export function listRelatedConstraints(configuration: Element, id: string): readonly Element[] {
  const ids = listLineage(configuration, id).map(getElementId);
  return listConstraints(configuration).filter((item) => listAllReferences(item).some((other) => ids.includes(other)));
}

/** Lists the primitives that groups, orders and colocations tie to a primitive, directly or not. Includes itself. */
export function listLinkedPrimitives(configuration: Element, id: string): readonly string[] {
  const getTopLevel = (member: string) => listLineage(configuration, member).slice(-1);
  const links = listConstraints(configuration)
    .filter(({ name }) => name === 'rsc_order' || name === 'rsc_colocation')
    .map((constraint) => listAllReferences(constraint).flatMap(getTopLevel));
  const linked = new Set(getTopLevel(id));
  // Iterating over a Set also visits the entries added along the way.
  for (const resource of linked)
    for (const other of links.filter((link) => link.includes(resource)).flat()) linked.add(other);
  return [...linked].flatMap((resource) => findElementsByTag(resource, 'primitive')).map(getElementId);
}

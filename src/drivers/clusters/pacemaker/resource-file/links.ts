import {
  type Element,
  getChildElements,
  XmlElement,
  findElement,
  listSelfAndDescendants,
} from '../../../../formats/xml.ts';
import { findElementsByTag, getElementId, resolveIdRef } from '../cib-attributes.ts';
import { compilePosixRegex } from '../../../../formats/posix-regex.ts';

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

/** Replaces a tag by its members, and a template by the primitives that use it. Other IDs stand for themselves. */
export function expandReference(configuration: Element | undefined, id: string): readonly string[] {
  const tag = getChildElements(findElement(configuration, 'tags'), 'tag').find((item) => getElementId(item) === id);
  const resources = findElement(configuration, 'resources');
  const isTemplate = getChildElements(resources, 'template').some((item) => getElementId(item) === id);
  const users = isTemplate
    ? findElementsByTag(resources, 'primitive').filter(({ attributes }) => attributes.template === id)
    : [];
  const members = [...getChildElements(tag, 'obj_ref'), ...users];
  return members.length > 0 ? members.map(getElementId) : [id];
}

/** Evaluates an rsc-pattern, which a leading `!` inverts. Pacemaker ignores a constraint whose pattern is invalid. */
function matchesPattern(pattern: string, id: string): boolean {
  try {
    return compilePosixRegex(pattern.replace(/^!/, '')).test(id) !== pattern.startsWith('!');
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}

/** Lists the resources that a constraint applies to, including those behind its sets, tags, templates and pattern. */
export function listConstrainedIds(configuration: Element | undefined, constraint: Element): readonly string[] {
  const pattern = constraint.attributes['rsc-pattern'];
  if (pattern !== undefined)
    return getChildElements(findElement(configuration, 'resources'))
      .map(getElementId)
      .filter((id) => matchesPattern(pattern, id));
  const sets = getChildElements(constraint, 'resource_set').map((set) => resolveIdRef(configuration, set));
  return [constraint, ...sets.flatMap((set) => getChildElements(set))]
    .flatMap(listReferences)
    .flatMap((id) => expandReference(configuration, id));
}

/** Lists the constraints that apply to a resource, or to a group or clone that contains it. */
export function listRelatedConstraints(configuration: Element, id: string): readonly Element[] {
  const ids = listLineage(configuration, id).map(getElementId);
  return listConstraints(configuration).filter((item) =>
    listConstrainedIds(configuration, item).some((other) => ids.includes(other)),
  );
}

/** Lists the primitives that groups, orders and colocations tie to a primitive, directly or not. Includes itself. */
export function listLinkedPrimitives(configuration: Element, id: string): readonly string[] {
  const getTopLevel = (member: string) => listLineage(configuration, member).slice(-1);
  const links = listConstraints(configuration)
    .filter(({ name }) => name === 'rsc_order' || name === 'rsc_colocation')
    .map((constraint) => listConstrainedIds(configuration, constraint).flatMap(getTopLevel));
  const linked = new Set(getTopLevel(id));
  // Iterating over a Set also visits the entries added along the way.
  for (const resource of linked)
    for (const other of links.filter((link) => link.includes(resource)).flat()) linked.add(other);
  return [...linked].flatMap((resource) => findElementsByTag(resource, 'primitive')).map(getElementId);
}

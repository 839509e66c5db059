import { findElementsByTag, getElementId, resolveIdRef } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { parseFenceDevice } from '../../../drivers/clusters/pacemaker/fencing/user-devices.ts';
import { type Element, findElement, getChildElements, parseXml, listSelfAndDescendants } from '../../../formats/xml.ts';
import { followResourceLinks, listConstraintPairs } from './constraint-pairs.ts';
import { listRemovableSettings, type RemovableCibSetting } from './scheduler.ts';
import { listConstrainedIds } from '../../../drivers/clusters/pacemaker/resource-file/links.ts';

/** Lists the elements that define some resources and those they are ordered after, including shared definitions. */
function listDefiningElements(root: Element, ids: readonly string[]): readonly Element[] {
  const tops = getChildElements(findElement(root, 'configuration', 'resources'));
  const findTop = (id?: string) =>
    tops.find((top) => listSelfAndDescendants(top).some((item) => getElementId(item) === id));
  const orders = findElementsByTag(root, 'rsc_order').flatMap((order) => listConstraintPairs(root, order));
  const links = [
    ...orders.map(({ first, then }) => [then, first]),
    ...findElementsByTag(root, 'primitive').flatMap(({ attributes: { id, template } }) =>
      template ? [[id, template]] : [],
    ),
  ].map(([from, to]) => [findTop(from), findTop(to)] as const);
  return followResourceLinks(
    ids.map(findTop),
    links.filter(([, to]) => to),
  )
    .flatMap((top) => (top ? listSelfAndDescendants(top) : []))
    .flatMap((item) => ('id-ref' in item.attributes ? listSelfAndDescendants(resolveIdRef(root, item)) : item));
}

/**
 * Lists the settings that a fix for some resources may change: their own, their constraints, defaults, cluster
 * properties and permanent node attributes. Anything that involves a fence device is excluded.
 * @throws InvalidInputError if `cib` is not a valid CIB
 */
export function listServiceSettings(cib: string, resourceIds: readonly string[]): readonly RemovableCibSetting[] {
  const root = parseXml(cib, 'cib', 'the CIB');
  const configuration = findElement(root, 'configuration');
  const section = findElement(configuration, 'resources');
  const fencing = ['primitive', 'group', 'clone']
    .flatMap((tag) => findElementsByTag(section, tag))
    .filter((item) => findElementsByTag(item, 'primitive').every((primitive) => parseFenceDevice(root, primitive)));
  const contains = (outer: Element | undefined, { start }: Element) =>
    outer !== undefined && outer.start <= start && start < outer.end;
  const own = listDefiningElements(root, resourceIds).filter(
    (item) => !fencing.some((device) => contains(device, item)),
  );
  return listRemovableSettings(cib).filter(({ at }) => {
    if (contains(section, at)) return own.some(({ start }) => start === at.start);
    if (!at.name.startsWith('rsc_'))
      return ['crm_config', 'nodes', 'rsc_defaults', 'op_defaults'].some((name) =>
        contains(findElement(configuration, name), at),
      );
    const ids = listConstrainedIds(configuration, at);
    const isConstrained = (item: Element) => ids.includes(getElementId(item));
    return own.some(isConstrained) && !fencing.some(isConstrained);
  });
}

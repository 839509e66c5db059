import { findElementsByTag, getElementId } from '../../../src/drivers/clusters/pacemaker/cib-attributes.ts';
import type { PlannedAction } from '../../../src/experiment/clusters/pacemaker/planned-actions.ts';
import type { ClusterWithMeta } from '../../../src/experiment/clusters/pacemaker/resource-meta.ts';
import { type Element, findElement, getChildElements, parseXml } from '../../../src/formats/xml.ts';

/*
 * Stands in for Pacemaker in the tests that need only Node. It takes every value literally from the resource itself.
 * Whatever involves defaults, templates or rules is tested against Pacemaker (effective-values.integration.test.ts).
 */

const readPairs = (owner: Element | undefined, kind: string) =>
  new Map(getChildElements(findElement(owner, kind)).map(({ attributes: { name = '', value = '' } }) => [name, value]));

function toMs(text: string): number {
  if (!/^\d+s$/.test(text)) throw new Error(`only whole seconds are understood without Pacemaker, not ${text}`);
  return 1000 * parseInt(text);
}

function getCloneLimits(top: Element): readonly (readonly [string, string])[] {
  if (top.name !== 'clone' && top.name !== 'master') return [];
  const meta = readPairs(top, 'meta_attributes');
  const isPromotable = top.name === 'master' || meta.get('promotable') === 'true';
  return [
    ['clone_max', meta.get('clone-max') ?? '2'],
    ['notify', meta.get('notify') ?? 'false'],
    ...(isPromotable ? [['promoted_max', '1'] as const] : []),
  ];
}

function listActions(top: Element, primitive: Element): readonly PlannedAction[] {
  const { id = '', class: standard = '', provider = '', type = '' } = primitive.attributes;
  const written = findElementsByTag(primitive, 'op').map(({ attributes }) => attributes);
  const implied = ['probe', 'start', 'stop'].filter((name) => !written.some((operation) => operation.name === name));
  return [...written, ...implied.map((name): Element['attributes'] => ({ name }))].map((operation) => {
    const { name = '', interval = '0s', timeout = '20s', role = '', 'on-fail': onFail = '' } = operation;
    return {
      ...{ resource: id, node: 'a', name, standard, provider, type },
      ...{ intervalMs: toMs(interval), timeoutMs: toMs(timeout), hasLabTimeout: false },
      parameters: readPairs(primitive, 'instance_attributes'),
      meta: new Map([...getCloneLimits(top), ['role', role], ['on_fail', onFail]]),
    };
  });
}

/** @param status - crm_mon's output */
export function describeLiterally(cibText: string, status = '<pacemaker-result/>'): ClusterWithMeta {
  const cib = parseXml(cibText, 'cib', 'the CIB');
  const resources = getChildElements(findElement(cib, 'configuration', 'resources'));
  const actions = resources.flatMap((top) =>
    findElementsByTag(top, 'primitive').map((item) => [getElementId(item), listActions(top, item)] as const),
  );
  const owners = [...resources, ...findElementsByTag(cib, 'primitive')];
  const findOwner = (id: string) => owners.find((owner) => getElementId(owner) === id);
  return {
    cib,
    state: parseXml(status, 'pacemaker-result', 'crm_mon'),
    actions: new Map(actions),
    getMeta: (id, name) => readPairs(findOwner(id), 'meta_attributes').get(name),
  };
}

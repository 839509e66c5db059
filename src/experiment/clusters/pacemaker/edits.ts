import { findElementsByTag, getElementId, parseCibScore } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { parseCibNodeNames } from '../../../drivers/clusters/pacemaker/cib.ts';
import {
  getChildElements,
  findElement,
  type Element,
  renderXmlElement,
  parseXml,
  listSelfAndDescendants,
} from '../../../formats/xml.ts';
import type { TopLevelResource } from '../inspection.ts';
import { getElementIdOrName, getParentElement, type RemovableCibSetting } from './scheduler.ts';
import { isSequentialSet } from './constraint-pairs.ts';
import { listServiceSettings } from './service-settings.ts';
import type { ResourceExpectation } from '../../history/cluster-state.ts';

/* Generates the single configuration edits that are searched for a fix. This file does no I/O. */

export interface CibEdit {
  readonly message: string;
  /** The ID of the modified element. Undefined if the edit adds one. */
  readonly element?: string;
  /** The CIB XML after the edit. */
  readonly cib: string;
}

const spliceText = (cib: string, start: number, end: number, text = '') => cib.slice(0, start) + text + cib.slice(end);

/** Returns the CIB XML with a constraint appended. */
export const addCibConstraint = (cib: string, constraint: string): string =>
  cib.replace(
    /<constraints\/>|<\/constraints>/,
    (tag) => `${tag === '</constraints>' ? '' : '<constraints>'}${constraint}</constraints>`,
  );

/** @param value - undefined removes the attribute */
function buildAttributeEdit(cib: string, target: Element, name: string, value?: string): CibEdit {
  // cibadmin(8) escapes each `>` in a value.
  const end = cib.indexOf('>', target.start) + 1;
  const empty = renderXmlElement(target.name, { ...target.attributes, [name]: value });
  const tag = end === target.end ? empty : empty.replace(/\/>$/, '>');
  const message =
    value === undefined
      ? `remove ${name} from ${getElementId(target)}`
      : `set ${name}=${value} in ${getElementId(target)}`;
  return { message, element: getElementId(target), cib: spliceText(cib, target.start, end, tag) };
}

/** A constraint is meaningless without these attributes. */
const requiredAttributes = [
  'id',
  'rsc',
  'rsc-pattern',
  'id-ref',
  'with-rsc',
  'first',
  'then',
  'score',
  'node',
  'ticket',
];

const isPositiveColocation = ({ name, attributes }: Element) =>
  name === 'rsc_colocation' && parseCibScore(attributes.score) >= 0;

/** Whether `crm_resource --move` or `--ban` left the constraint behind. */
const isLeftover = (constraint: Element) => /^cli-(ban|prefer)-/.test(getElementId(constraint));

const listSets = (constraint: Element) => getChildElements(constraint, 'resource_set');

/** Lists the edits that make a colocation do what it was probably meant to. */
function listTighteningEdits(cib: string, colocation: Element, promotableIds: readonly string[]): readonly CibEdit[] {
  const sets = listSets(colocation);
  const { 'with-rsc': other = '' } = colocation.attributes;
  const change = (targets: readonly Element[], name: string, value: string) =>
    targets.flatMap((target) =>
      target.attributes[name] === value ? [] : buildAttributeEdit(cib, target, name, value),
    );
  const hasPromotable = (set: Element) =>
    getChildElements(set).some((member) => promotableIds.includes(getElementId(member)));
  return [
    ...change(
      sets.filter((set) => !isSequentialSet(set)),
      'sequential',
      'true',
    ),
    ...change([colocation, ...sets.filter(({ attributes }) => 'score' in attributes)], 'score', 'INFINITY'),
    ...change(promotableIds.includes(other) ? [colocation] : [], 'with-rsc-role', 'Promoted'),
    ...change(sets.filter(hasPromotable), 'role', 'Promoted'),
  ];
}

/** Lists the edits that reset an optional attribute of a constraint or its resource sets. */
const listAttributeRemovals = (cib: string, constraint: Element) =>
  [constraint, ...listSets(constraint)].flatMap((target) =>
    Object.keys(target.attributes).flatMap((name) =>
      requiredAttributes.includes(name) ? [] : buildAttributeEdit(cib, target, name),
    ),
  );

function listOnFailEdits(cib: string, at: Element): readonly CibEdit[] {
  const { name, value, 'on-fail': onFail } = at.attributes;
  // Only fencing recovers from a failed stop.
  const recovery = name === 'stop' ? 'fence' : 'restart';
  if (at.name === 'op') return onFail === recovery ? [] : [buildAttributeEdit(cib, at, 'on-fail', recovery)];
  // A default would also apply to stop operations, so it is removed instead.
  const owner = getParentElement(getParentElement(at));
  if (name !== 'on-fail' || value === recovery || owner?.name !== 'op' || owner.attributes.name === 'stop') return [];
  return [
    { ...buildAttributeEdit(cib, at, 'value', recovery), message: `set on-fail=restart in ${getElementId(owner)}` },
  ];
}

/** Lower than the customary resource-stickiness of 100, so that the preference does not cause a failback. */
const preferenceScore = 50;

/** Even a finite negative score keeps a resource off a node, so this prefers the other nodes instead. */
function buildPreferenceEdit(cib: string, ban: Element, nodes: readonly string[]): CibEdit {
  const { id = '', node = '', role } = ban.attributes;
  const [other, third] = nodes.filter((name) => name !== node);
  const score = preferenceScore;
  const sets = listSets(ban).map(({ start, end }) => cib.slice(start, end));
  const rewrite = (message: string, values: object, rule?: string) => {
    const xml = renderXmlElement(ban.name, { ...ban.attributes, ...values }, [...sets, rule]);
    return { message, element: id, cib: spliceText(cib, ban.start, ban.end, xml) };
  };
  if (other !== undefined && third === undefined)
    return rewrite(`set node=${other} and score=${score} in ${id}`, { node: other, score });
  const expression = { id: `${id}-expression`, attribute: '#uname', operation: 'ne', value: node };
  return rewrite(
    `replace the node and score in ${id} with the rule "score=${score} #uname ne ${node}"`,
    { node: undefined, score: undefined, role: undefined },
    renderXmlElement('rule', { id: `${id}-rule`, score, role }, [renderXmlElement('expression', expression)]),
  );
}

/** Lists the edits that turn a mandatory constraint into a preference. */
function listRelaxingEdits(cib: string, constraint: Element, nodes: readonly string[]): readonly CibEdit[] {
  const { name, attributes } = constraint;
  const score = parseCibScore(attributes.score);
  // The schema allows an order constraint to have a score or a kind, but not both.
  if (name === 'rsc_order' && 'score' in attributes)
    return score === 0 ? [] : [buildAttributeEdit(cib, constraint, 'score', '0')];
  if (name === 'rsc_order')
    return attributes.kind === 'Optional' ? [] : [buildAttributeEdit(cib, constraint, 'kind', 'Optional')];
  if (name === 'rsc_location' && score < 0) return [buildPreferenceEdit(cib, constraint, nodes)];
  if (Math.abs(score) <= preferenceScore) return [];
  return [buildAttributeEdit(cib, constraint, 'score', String(Math.sign(score) * preferenceScore))];
}

function buildRemovalEdit(cib: string, { start, end, at }: RemovableCibSetting): CibEdit {
  const { name = '', value = '' } = at.attributes;
  const removed = { element: getElementId(at), cib: spliceText(cib, start, end) };
  if (at.name === 'op') return { ...removed, message: `remove on-fail from ${getElementId(at)}` };
  if (at.name !== 'nvpair') return { ...removed, message: `remove the constraint ${getElementId(at)}` };
  const owner = getParentElement(getParentElement(at));
  return {
    ...removed,
    message: `remove ${name}=${value} from ${owner?.attributes.uname ?? getElementIdOrName(owner)}`,
  };
}

function listColocationEdits(
  cib: string,
  { id, with: other }: ResourceExpectation,
  resources: readonly TopLevelResource[],
): readonly CibEdit[] {
  const server = resources.find((resource) => resource.id === other);
  if (!server) return [];
  const role = server.isPromotable ? 'Promoted' : undefined;
  const attributes = { id: `${id}-with-${server.id}`, rsc: id, 'with-rsc': server.id, 'with-rsc-role': role };
  const added = renderXmlElement('rsc_colocation', { ...attributes, score: 'INFINITY' });
  return [{ message: `add the constraint ${added}`, cib: addCibConstraint(cib, added) }];
}

/**
 * Lists the edits that may change where a service runs. Those that best preserve the user's intent come first.
 * @param serviceIds - the top-level resources of the service that violates its expectations
 * @throws InvalidInputError if `cib` is not a valid CIB
 */
export function listPlacementEdits(
  cib: string,
  resources: readonly TopLevelResource[],
  expectations: readonly ResourceExpectation[],
  serviceIds: readonly string[],
): readonly CibEdit[] {
  const ids = resources.flatMap(({ id, partners }) => (serviceIds.includes(id) ? [id, ...partners] : []));
  const promotableIds = resources
    .flatMap((resource) => (resource.isPromotable ? [resource, ...resource.primitives] : []))
    .map(({ id }) => id);
  const nodes = parseCibNodeNames(cib);
  const settings = listServiceSettings(cib, ids);
  const options = settings.filter(({ at }) => !at.name.startsWith('rsc_'));
  const constraints = settings.filter(({ at }) => at.name.startsWith('rsc_') && !isLeftover(at));
  // Never relax or remove a colocation: the scheduler cannot know that a server fails without its partner.
  const placements = constraints.filter(({ at }) => !isPositiveColocation(at) && at.name !== 'rsc_order');
  const orders = constraints.filter(({ at }) => at.name === 'rsc_order');
  const remove = (setting: RemovableCibSetting) => buildRemovalEdit(cib, setting);
  return [
    ...settings.filter(({ at }) => isLeftover(at)).map(remove),
    ...constraints.flatMap(({ at }) => (isPositiveColocation(at) ? listTighteningEdits(cib, at, promotableIds) : [])),
    ...options.flatMap(({ at }) => listOnFailEdits(cib, at)),
    ...constraints.flatMap(({ at }) => listAttributeRemovals(cib, at)),
    ...expectations.flatMap((item) => (ids.includes(item.id) ? listColocationEdits(cib, item, resources) : [])),
    ...options.map(remove),
    ...placements.flatMap(({ at }) => listRelaxingEdits(cib, at, nodes)),
    ...orders.flatMap(({ at }) => listRelaxingEdits(cib, at, nodes)),
    ...[...placements, ...orders].map(remove),
  ];
}

/**
 * Lists the edits that delay a primitive's start until after the rest of its group or a colocated resource.
 * @throws InvalidInputError
 */
export function listStartOrderEdits(
  cib: string,
  resources: readonly TopLevelResource[],
): readonly (CibEdit & { primitive: string })[] {
  const root = parseXml(cib, 'cib', 'the CIB');
  const groupEdits = findElementsByTag(root, 'group').flatMap((group) => {
    const members = getChildElements(group, 'primitive');
    const last = members.at(-1)?.end ?? 0;
    return members.slice(0, -1).map((member) => ({
      message: `move ${getElementId(member)} to the end of group ${getElementId(group)}`,
      element: getElementId(member),
      primitive: getElementId(member),
      cib: spliceText(spliceText(cib, last, last, cib.slice(member.start, member.end)), member.start, member.end),
    }));
  });
  const orders = getChildElements(findElement(root, 'configuration', 'constraints'), 'rsc_order');
  const mentions = (order: Element, { id, primitives }: TopLevelResource) =>
    listSelfAndDescendants(order).some(({ attributes }) =>
      Object.values(attributes).some((value) => value === id || primitives.some((primitive) => primitive.id === value)),
    );
  const orderEdits = resources.flatMap((then) =>
    resources
      .filter(
        (first) =>
          then.partners.includes(first.id) && !orders.some((order) => mentions(order, first) && mentions(order, then)),
      )
      .flatMap(({ id, isPromotable }) => {
        const actions = isPromotable ? { 'first-action': 'promote', 'then-action': 'start' } : {};
        const added = renderXmlElement('rsc_order', {
          id: `${id}-then-${then.id}`,
          first: id,
          then: then.id,
          ...actions,
        });
        const edit = { message: `add the constraint ${added}`, cib: addCibConstraint(cib, added) };
        return then.primitives.map((primitive) => ({ ...edit, primitive: primitive.id }));
      }),
  );
  return [...groupEdits, ...orderEdits];
}

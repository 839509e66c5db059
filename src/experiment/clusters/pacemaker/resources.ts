import {
  getCibAttributes,
  type ConfiguredPrimitive,
  parseCibDurationMs,
  findElementsByTag,
  getElementId,
  getPrimitiveAndTemplate,
} from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { getChildElements, findElement, type Element, parseXml } from '../../../formats/xml.ts';
import { LabError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { PrimitiveResource, TopLevelResource } from '../inspection.ts';
import { buildResourceAgent, listPrimitiveOperations, listActionsUsingLabTimeout } from './agent-calls.ts';
import { type ConstraintPair, listConstraintPairs, listResourceSets, listSetMemberIds } from './constraint-pairs.ts';
import { isCibFalse, listSelfAndDescendants } from '../../../drivers/clusters/pacemaker/cib.ts';
import { crmMonArgv } from '../../../drivers/clusters/pacemaker/crm-mon.ts';

/** A cluster's configuration and its current status. */
export interface CibWithStatus {
  readonly cib: Element;
  /** The output of `crm_mon -1 --output-as=xml`. */
  readonly state: Element;
}

export async function readCibWithStatus(node: HostReader): Promise<CibWithStatus> {
  const [cib, state] = await Promise.all([node.read(['cibadmin', '--query']), node.read(crmMonArgv)]);
  const failed = [cib, state].find(({ code }) => code !== 0);
  if (failed) throw new LabError(`Pacemaker is not responding on ${node.name}: ${failed.stderr.trim()}`);
  return parseCibWithStatus(cib.stdout, state.stdout);
}

/**
 * @param cib - the output of `cibadmin --query`
 * @param state - the output of `crm_mon -1 --output-as=xml`
 * @throws InvalidInputError
 */
export const parseCibWithStatus = (cib: string, state: string): CibWithStatus => ({
  cib: parseXml(cib, 'cib', 'the CIB'),
  state: parseXml(state, 'pacemaker-result', 'crm_mon'),
});

export const listMemberNodeNames = ({ state }: CibWithStatus) =>
  getChildElements(findElement(state, 'nodes'), 'node')
    .filter(({ attributes: { type = 'member' } }) => type === 'member')
    .map(({ attributes: { name = '' } }) => name);

/** Returns all resources except fence devices and those that `lab` created for the shared disk. */
export function listUserResources(cluster: CibWithStatus): readonly TopLevelResource[] {
  // Use the recorded IDs, because the same names are available to the user if the lab has no shared disk.
  const record = findElementsByTag(cluster.cib, 'nvpair').find(({ attributes }) => attributes.name === 'lab-storage');
  const isLabStorage = (primitive: Element) => record?.attributes.value?.split(' ').includes(getElementId(primitive));
  const isFenceDevice = (primitive: Element) =>
    listInstances(cluster, [getElementId(primitive)]).some(({ attributes }) =>
      attributes.resource_agent?.startsWith('stonith:'),
    );
  return listTopLevelResourceElements(cluster)
    .filter(
      (top) =>
        top.name === 'bundle' || findElementsByTag(top, 'primitive').some((p) => !isLabStorage(p) && !isFenceDevice(p)),
    )
    .map((top) => buildResource(cluster, top));
}

/** Returns the crm_mon elements for these primitives. Clone instances are named db:0, db:1 and so on. */
const listInstances = ({ state }: CibWithStatus, ids: readonly string[]) =>
  findElementsByTag(state, 'resource').filter((instance) => ids.includes(getElementId(instance).replace(/:\d+$/, '')));

/** Returns a clone's meta attributes, including the defaults that agents read, or undefined for other resources. */
function getCloneMeta(cluster: CibWithStatus, top: Element): ReadonlyMap<string, string> | undefined {
  if (top.name !== 'clone' && top.name !== 'master') return undefined;
  const configured = getCibAttributes(cluster.cib, [top], 'meta_attributes');
  const isOn = (name: string) => !isCibFalse(configured.get(name) ?? 'false');
  const meta = new Map([
    ['clone', '0'],
    ['clone-max', String(listMemberNodeNames(cluster).length)],
    ['clone-node-max', '1'],
    ...configured,
  ]);
  for (const name of ['notify', 'globally-unique']) meta.set(name, String(isOn(name)));
  if (top.name === 'clone' && !isOn('promotable')) return meta;
  // Pacemaker called the role Master before 2.1, and still sets both names.
  for (const limit of ['max', 'node-max']) {
    const value = configured.get(`promoted-${limit}`) ?? configured.get(`master-${limit}`) ?? '1';
    meta.set(`promoted-${limit}`, value).set(`master-${limit}`, value);
  }
  return meta;
}

/** Returns a primitive's meta attributes, including inherited ones. */
export function getPrimitiveMetaAttributes(
  { cib }: CibWithStatus,
  top: Element,
  primitive: Element,
): ReadonlyMap<string, string> {
  const owners = [
    ...getPrimitiveAndTemplate({ cib, primitive }),
    ...findElementsByTag(top, 'group'),
    top,
    findElement(cib, 'configuration', 'rsc_defaults'),
  ];
  return getCibAttributes(cib, owners, 'meta_attributes');
}

/** @param isPromoted - selects the role; undefined includes all roles */
function listMonitorIntervalsMs(configured: ConfiguredPrimitive, isPromoted?: boolean): readonly number[] {
  return listPrimitiveOperations(configured, 'monitor').flatMap(({ attributes: { interval, role = '' } }) => {
    const matchesRole = isPromoted === undefined || isPromoted === /^(Promoted|Master)$/.test(role);
    return matchesRole && role !== 'Stopped' ? (parseCibDurationMs(interval) ?? []) : [];
  });
}

function getPrimitiveKind(configured: ConfiguredPrimitive): PrimitiveResource['kind'] {
  const types = getPrimitiveAndTemplate(configured).map((element) => element.attributes.type);
  if (types.includes('Filesystem')) return 'filesystem';
  return ['IPaddr', 'IPaddr2', 'IPv6addr'].some((type) => types.includes(type)) ? 'virtual-ip' : undefined;
}

function buildResource(cluster: CibWithStatus, top: Element): TopLevelResource {
  const { cib } = cluster;
  const clone = getCloneMeta(cluster, top);
  const isPromotable = clone?.has('promoted-max') ?? false;
  const members = findElementsByTag(top, 'primitive').map((primitive): ConfiguredPrimitive => ({
    cib,
    primitive,
    clone,
  }));
  const primitives = members.map((configured) => {
    const intervals = listMonitorIntervalsMs(configured, isPromotable);
    const threshold = Number(getPrimitiveMetaAttributes(cluster, top, configured.primitive).get('migration-threshold'));
    return {
      id: getElementId(configured.primitive),
      kind: getPrimitiveKind(configured),
      agent: buildResourceAgent(configured),
      monitorMs: intervals.length > 0 ? Math.min(...intervals) : undefined,
      defaultTimeoutActions: listActionsUsingLabTimeout(configured),
      // Both 0 and INFINITY disable the threshold.
      threshold: threshold > 0 && threshold < 1_000_000 ? threshold : undefined,
    };
  });
  const slowestMs = Math.min(
    60_000,
    Math.max(0, ...members.flatMap((configured) => listMonitorIntervalsMs(configured))),
  );
  return {
    id: getElementId(top),
    primitives,
    isPromotable,
    isSingle: !clone || clone.get(isPromotable ? 'promoted-max' : 'clone-max') === '1',
    state: isPromotable ? 'is promoted' : 'runs',
    units: primitives.flatMap(({ agent }) =>
      typeof agent === 'object' ? (agent.unit ?? agent.initScriptUnit ?? []) : [],
    ),
    partners: listColocatedIds(cluster, getElementId(top)),
    colocatedWith: listLinkedIds(cluster, top, 'rsc_colocation'),
    orderedWith: listLinkedIds(cluster, top, 'rsc_order'),
    fencesOnFailure: [top, findElement(cib, 'configuration', 'op_defaults')].some(hasOnFailFence),
    banned: listBannedNodes(cluster, top),
    // An agent may not set a replica's promotion score until the next monitor.
    reactsWithinMs: 5000 + (isPromotable ? 5000 + slowestMs : 0),
    skipReason:
      top.name === 'bundle'
        ? 'bundles are not supported'
        : getSkipReason(listInstances(cluster, listNestedResourceIds(top))),
  };
}

/** Ignores stop operations, which have on-fail=fence by default and must not fail anyway. */
const hasOnFailFence = (root: Element | undefined) =>
  findElementsByTag(root, 'op').some(
    ({ attributes }) => attributes['on-fail'] === 'fence' && attributes.name !== 'stop',
  ) ||
  findElementsByTag(root, 'nvpair').some(({ attributes: { name, value } }) => name === 'on-fail' && value === 'fence');

function getSkipReason(instances: readonly Element[]): string | undefined {
  const disabled = instances.find(({ attributes }) => attributes.target_role?.toLowerCase() === 'stopped');
  return disabled && `${getElementId(disabled)} has target-role=Stopped`;
}

/** Returns the IDs of a resource and everything that it contains. */
export const listNestedResourceIds = (top: Element): readonly string[] =>
  [top, ...findElementsByTag(top, 'group'), ...findElementsByTag(top, 'primitive')].map(getElementId);

/** Returns the groups, clones and primitives that have no parent resource. */
export const listTopLevelResourceElements = ({ cib }: CibWithStatus): readonly Element[] =>
  getChildElements(findElement(cib, 'configuration', 'resources')).filter(({ name }) => name !== 'template');

/** Returns the constraints of one kind, each with the IDs of the top-level resources that it refers to. */
export function listConstraintsByKind(cluster: CibWithStatus, kind: string) {
  const listReferencedIds = (constraint: Element) =>
    listSelfAndDescendants(constraint).flatMap(({ name, attributes: { id, rsc, 'with-rsc': other, first, then } }) => [
      ...[rsc, other, first, then],
      name === 'resource_ref' ? id : undefined,
    ]);
  return getChildElements(findElement(cluster.cib, 'configuration', 'constraints'), kind).map((constraint) => {
    const tops = listTopLevelResourceElements(cluster).filter((top) =>
      listNestedResourceIds(top).some((id) => listReferencedIds(constraint).includes(id)),
    );
    return { constraint, resources: tops.map(getElementId) };
  });
}

/** Checks whether a constraint keeps two resources apart, or concerns only a replica. */
const isSeparating = ({ score, kind, 'rsc-role': role = '', 'with-rsc-role': otherRole = '' }: ConstraintPair) =>
  score?.startsWith('-') === true || kind === 'Serialize' || /Unpromoted|Slave/.test(role + otherRole);

/** Returns the top-level resources that constraints of one kind tie directly to `top`. */
function listLinkedIds(cluster: CibWithStatus, top: Element, kind: string): readonly string[] {
  const ties = listConstraintsByKind(cluster, kind).flatMap(({ constraint }): readonly (string | undefined)[][] => {
    const [set, otherSet] = listResourceSets(cluster.cib, constraint);
    // A lone set shows that its members belong together, even if `sequential=false` makes it ineffective.
    if (set && !otherSet)
      return isSeparating({ ...constraint.attributes, ...set.attributes }) ? [] : [listSetMemberIds(set)];
    return listConstraintPairs(cluster.cib, constraint)
      .filter((pair) => !isSeparating(pair))
      .map((pair) => [pair.rsc, pair['with-rsc'], pair.first, pair.then]);
  });
  const listTiesOf = (resource: Element) =>
    ties.filter((ids) => listNestedResourceIds(resource).some((id) => ids.includes(id)));
  const ownTies = listTiesOf(top);
  return listTopLevelResourceElements(cluster)
    .filter((other) => other !== top && listTiesOf(other).some((tie) => ownTies.includes(tie)))
    .map(getElementId);
}

function listColocatedIds(cluster: CibWithStatus, id: string): readonly string[] {
  const colocations = listConstraintsByKind(cluster, 'rsc_colocation').filter(
    ({ constraint }) => !constraint.attributes.score?.startsWith('-'),
  );
  // The loop also visits items added during iteration.
  const found = new Set([id]);
  for (const member of found)
    for (const { resources } of colocations)
      if (resources.includes(member)) resources.forEach((other) => found.add(other));
  return [...found].slice(1);
}

function listBannedNodes(cluster: CibWithStatus, top: Element): readonly string[] {
  const ids = listNestedResourceIds(top);
  // crm_mon includes bans that result from rules. It prints -INFINITY as -1000000.
  const bans = getChildElements(findElement(cluster.state, 'bans'), 'ban')
    .map(({ attributes }) => attributes)
    .flatMap(({ resource = '', weight, node = '' }) =>
      ids.includes(resource) && Number(weight) <= -1_000_000 ? node : [],
    );
  if (findElement(cluster.state, 'summary', 'cluster_options')?.attributes['symmetric-cluster'] !== 'false')
    return bans;
  const locations = listConstraintsByKind(cluster, 'rsc_location').filter(({ resources }) =>
    resources.includes(getElementId(top)),
  );
  // A location without a node has a rule, which may allow any node.
  const isAllowed = (node: string) => locations.some(({ constraint }) => (constraint.attributes.node ?? node) === node);
  return [...bans, ...listMemberNodeNames(cluster).filter((node) => !isAllowed(node))];
}

import { findElementsByTag, getElementId } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { getChildElements, findElement, type Element, parseXml } from '../../../formats/xml.ts';
import { LabError } from '../../../model/errors.ts';
import type { PrimitiveResource, TopLevelResource } from '../inspection.ts';
import { buildResourceAgent, isPromotedMonitor, listRunningMonitors } from './agent-calls.ts';
import { listActionsForNode, type PlannedAction, type PlannedActions, readPlannedActions } from './planned-actions.ts';
import { type ConstraintPair, listConstraintPairs, listResourceSets, listSetMemberIds } from './constraint-pairs.ts';
import { crmMonArgv } from '../../../drivers/clusters/pacemaker/crm-mon.ts';
import { stripCloneSuffix } from '../../../drivers/clusters/pacemaker/cluster/settings.ts';
import { listConstrainedIds } from '../../../drivers/clusters/pacemaker/resource-file/links.ts';
import type { Host } from '../../../model/host.ts';

/** A cluster's configuration, its current status, and what the scheduler makes of them. */
export interface CibWithStatus {
  readonly cib: Element;
  /** The output of `crm_mon -1 --output-as=xml`. */
  readonly state: Element;
  readonly actions: PlannedActions;
}

/**
 * @returns the cluster, and the text of its CIB
 * @throws LabError if Pacemaker does not respond
 */
export async function readCibWithStatus(node: Host): Promise<CibWithStatus & { readonly text: string }> {
  const [cib, status] = await Promise.all([node.read(['cibadmin', '--query']), node.read(crmMonArgv)]);
  const failed = [cib, status].find(({ code }) => code !== 0);
  if (failed) throw new LabError(`Pacemaker is not responding on ${node.name}: ${failed.stderr.trim()}`);
  const state = parseXml(status.stdout, 'pacemaker-result', 'crm_mon');
  const nodes = getChildElements(findElement(state, 'nodes'), 'node').map(({ attributes: { name = '' } }) => name);
  const actions = await readPlannedActions(node, cib.stdout, nodes);
  return { text: cib.stdout, cib: parseXml(cib.stdout, 'cib', 'the CIB'), state, actions };
}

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
  findElementsByTag(state, 'resource').filter((instance) => ids.includes(stripCloneSuffix(getElementId(instance))));

export const listActionsOf = ({ actions }: CibWithStatus, primitive: Element): readonly PlannedAction[] =>
  actions.get(getElementId(primitive)) ?? [];

function getPrimitiveKind(type = ''): PrimitiveResource['kind'] {
  if (type === 'Filesystem') return 'filesystem';
  return ['IPaddr', 'IPaddr2', 'IPv6addr'].includes(type) ? 'virtual-ip' : undefined;
}

/** Returns the migration-threshold in effect, which crm_mon shows for a resource that has ever been started. */
function findThreshold({ state }: CibWithStatus, id: string): number | undefined {
  const history = findElementsByTag(state, 'resource_history').find(
    (item) => stripCloneSuffix(getElementId(item)) === id && 'migration-threshold' in item.attributes,
  );
  const threshold = Number(history?.attributes['migration-threshold']);
  // Both 0 and INFINITY disable the threshold.
  return threshold > 0 && threshold < 1_000_000 ? threshold : undefined;
}

function buildPrimitive(cluster: CibWithStatus, primitive: Element, isPromotable: boolean): PrimitiveResource {
  const id = getElementId(primitive);
  const actions = listActionsOf(cluster, primitive);
  const monitors = listRunningMonitors(actions).filter((monitor) => isPromotedMonitor(monitor) === isPromotable);
  return {
    id,
    kind: getPrimitiveKind(actions[0]?.type),
    agent: buildResourceAgent(actions, cluster.cib.attributes.crm_feature_set ?? ''),
    monitorMs: monitors.length > 0 ? Math.min(...monitors.map(({ intervalMs }) => intervalMs)) : undefined,
    defaultTimeoutActions: ['start', 'stop', 'promote', 'demote'].filter((name) =>
      listActionsForNode(actions, name).some(({ hasLabTimeout }) => hasLabTimeout),
    ),
    threshold: findThreshold(cluster, id),
  };
}

function buildResource(cluster: CibWithStatus, top: Element): TopLevelResource {
  const members = findElementsByTag(top, 'primitive');
  const actions = members.flatMap((primitive) => listActionsOf(cluster, primitive));
  // Pacemaker passes a clone's limits to its agents.
  const limits = actions[0]?.meta;
  const isPromotable = limits?.has('promoted_max') ?? false;
  const primitives = members.map((primitive) => buildPrimitive(cluster, primitive, isPromotable));
  const slowestMs = Math.min(60_000, Math.max(0, ...listRunningMonitors(actions).map(({ intervalMs }) => intervalMs)));
  return {
    id: getElementId(top),
    primitives,
    isPromotable,
    isSingle: top.name === 'bundle' || (limits?.get(isPromotable ? 'promoted_max' : 'clone_max') ?? '1') === '1',
    state: isPromotable ? 'is promoted' : 'runs',
    units: primitives.flatMap(({ agent }) =>
      typeof agent === 'object' ? (agent.unit ?? agent.initScriptUnit ?? []) : [],
    ),
    partners: listColocatedIds(cluster, getElementId(top)),
    colocatedWith: listLinkedIds(cluster, top, 'rsc_colocation'),
    orderedWith: listLinkedIds(cluster, top, 'rsc_order'),
    // A stop has on-fail=fence by default, and must not fail anyway.
    fencesOnFailure: actions.some(
      ({ name, meta }) => name !== 'stop' && meta.get('on_fail')?.toLowerCase() === 'fence',
    ),
    banned: listBannedNodes(cluster, top),
    // An agent may not set a replica's promotion score until the next monitor.
    reactsWithinMs: 5000 + (isPromotable ? 5000 + slowestMs : 0),
    skipReason: getSkipReason(cluster, top, actions),
  };
}

function getSkipReason(cluster: CibWithStatus, top: Element, actions: readonly PlannedAction[]): string | undefined {
  if (top.name === 'bundle') return 'bundles are not supported';
  if (actions.length === 0) return `${getElementId(top)} has no instances`;
  const instances = listInstances(cluster, listNestedResourceIds(top));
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
  const configuration = findElement(cluster.cib, 'configuration');
  return getChildElements(findElement(configuration, 'constraints'), kind).map((constraint) => {
    const ids = listConstrainedIds(configuration, constraint);
    const tops = listTopLevelResourceElements(cluster).filter((top) =>
      listNestedResourceIds(top).some((id) => ids.includes(id)),
    );
    return { constraint, resources: tops.map(getElementId) };
  });
}

/** Checks whether a constraint keeps two resources apart, or concerns only a replica. */
const isSeparating = ({ score, kind, 'rsc-role': role = '', 'with-rsc-role': otherRole = '' }: ConstraintPair) =>
  score?.startsWith('-') === true || kind === 'Serialize' || /Unpromoted|Slave/.test(role + otherRole);

/** Returns the top-level resources that constraints of one kind tie directly to `top`. */
function listLinkedIds(cluster: CibWithStatus, top: Element, kind: string): readonly string[] {
  const ties = listConstraintsByKind(cluster, kind).flatMap(
    ({ constraint }): readonly (readonly (string | undefined)[])[] => {
      const [set, otherSet] = listResourceSets(cluster.cib, constraint);
      // A lone set shows that its members belong together, even if `sequential=false` makes it ineffective.
      if (set && !otherSet)
        return isSeparating({ ...constraint.attributes, ...set.attributes })
          ? []
          : [listSetMemberIds(cluster.cib, set)];
      return listConstraintPairs(cluster.cib, constraint)
        .filter((pair) => !isSeparating(pair))
        .map((pair) => [pair.rsc, pair['with-rsc'], pair.first, pair.then]);
    },
  );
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

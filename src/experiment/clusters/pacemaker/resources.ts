import { findElementsByTag, getElementId } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { getChildElements, findElement, type Element, parseXml } from '../../../formats/xml.ts';
import { LabError } from '../../../model/errors.ts';
import type { PrimitiveResource, TopLevelResource } from '../inspection.ts';
import { buildResourceAgent, isPromotedMonitor, listRunningMonitors } from './agent-calls.ts';
import { listActionsForNode, type PlannedAction, type PlannedActions, readPlannedActions } from './planned-actions.ts';
import {
  indexResourceLinks,
  listNestedResourceIds,
  listTopLevelResourceElements,
  type ResourceLinks,
} from './resource-links.ts';
import { crmMonArgv } from '../../../drivers/clusters/pacemaker/crm-mon.ts';
import { listUniqueResourceIds, stripCloneSuffix } from '../../../drivers/clusters/pacemaker/cluster/settings.ts';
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

/** Returns all resources except fence devices and those that `lab` created for the shared disk. */
export function listUserResources(cluster: CibWithStatus): readonly TopLevelResource[] {
  // Use the recorded IDs, because the same names are available to the user if the lab has no shared disk.
  const record = findElementsByTag(cluster.cib, 'nvpair').find(({ attributes }) => attributes.name === 'lab-storage');
  const isLabStorage = (primitive: Element) => record?.attributes.value?.split(' ').includes(getElementId(primitive));
  const instances = findElementsByTag(cluster.state, 'resource');
  const fenceDevices = listUniqueResourceIds(
    instances.filter(({ attributes }) => attributes.resource_agent?.startsWith('stonith:')),
  );
  const isFenceDevice = (primitive: Element) => fenceDevices.includes(getElementId(primitive));
  const getLinks = indexResourceLinks(cluster.cib, cluster.state);
  return listTopLevelResourceElements(cluster.cib)
    .filter(
      (top) =>
        top.name === 'bundle' || findElementsByTag(top, 'primitive').some((p) => !isLabStorage(p) && !isFenceDevice(p)),
    )
    .map((top) => buildResource(cluster, top, getLinks(top)));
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

function buildResource(cluster: CibWithStatus, top: Element, links: ResourceLinks): TopLevelResource {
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
    ...links,
    // A stop has on-fail=fence by default, and must not fail anyway.
    fencesOnFailure: actions.some(
      ({ name, meta }) => name !== 'stop' && meta.get('on_fail')?.toLowerCase() === 'fence',
    ),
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

import { findElementsByTag, getElementId } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { stripCloneSuffix } from '../../../drivers/clusters/pacemaker/cluster/settings.ts';
import { TrialCib } from '../../../drivers/clusters/pacemaker/trial-cib.ts';
import { type Element, findElement, getChildElements, parseXml } from '../../../formats/xml.ts';
import type { Host } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { runOrThrow } from '../../../util/run-or-throw.ts';
import planActionsScript from './plan-actions.sh';

/*
 * Asks the scheduler how it would call each agent. Templates, inheritance, defaults, rules and the spelling of values
 * are all resolved in its transition graph, so lab interprets none of them.
 */

/** An agent call in a transition graph. */
export interface PlannedAction {
  /** The primitive's ID. */
  readonly resource: string;
  readonly node: string;
  /** The operation, such as `start`, or `probe` for a monitor that does not recur. */
  readonly name: string;
  readonly standard: string;
  readonly provider: string;
  readonly type: string;
  /** 0 unless the action recurs. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Whether the timeout is the long default of lab's clusters (`initialCibFile`), rather than the user's. */
  readonly hasLabTimeout: boolean;
  /** The resource's and the operation's parameters. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The `CRM_meta_` variables without that prefix, such as `on_fail`, `role` and `clone_max`. */
  readonly meta: ReadonlyMap<string, string>;
}

/** Each primitive's actions, by its ID. A clone without instances has none. */
export type PlannedActions = ReadonlyMap<string, readonly PlannedAction[]>;

/** lab's default timeout, and the value that stands in for it so that it can be told from the user's in the graph. */
const labTimeout = { id: 'op-options-timeout', value: '180s', ms: 180_000, markerMs: 179_999 };

/**
 * Builds a CIB in which nothing keeps any resource from running.
 * @param preferredNode - defaults to a cluster node, because lab may not know of every remote node
 */
function buildUnhinderedCib(cib: string, preferredNode: string | undefined): string {
  const trial = new TrialCib(cib);
  const node = preferredNode ?? trial.listMemberStates()[0]?.attributes.uname;
  const { editor, configuration } = trial;
  const resources = trial.getSection('resources');
  for (const section of [resources, findElement(configuration, 'rsc_defaults')])
    for (const set of findElementsByTag(section, 'meta_attributes'))
      trial.unset(set, (name) => ['target-role', 'is-managed', 'maintenance'].includes(name));
  trial.unsetNodeAttributes((name) => name === 'standby' || name === 'maintenance');
  // Only OCF agents can be unique. Pacemaker 2.1.5 ignores the setting for just a part of a mixed group, and crashes.
  for (const clone of getChildElements(resources, 'clone'))
    if (findElementsByTag(clone, 'primitive').some(({ attributes }) => (attributes.class ?? 'ocf') !== 'ocf'))
      trial.unset(clone, (name) => name === 'globally-unique');

  const constraints = trial.getSection('constraints');
  for (const constraint of getChildElements(constraints)) {
    // An attribute set may use a location's rule through `id-ref`, so such a location stays, without any effect.
    const hasRule = findElement(constraint, 'rule') && !findElement(constraint, 'resource_set');
    if (hasRule) editor.set(constraint, { rsc: undefined, 'rsc-pattern': '^$' });
    else editor.remove(constraint);
  }
  if (node !== undefined)
    for (const resource of getChildElements(resources).filter(({ name }) => name !== 'template'))
      trial.add(constraints, 'rsc_location', { rsc: getElementId(resource), node, score: 'INFINITY' });

  trial.addPromotionScores('lab-later-', node);
  trial.addPairs(trial.getSection('crm_config'), 'cluster_property_set', { 'lab-later-stop-all-resources': 'true' });
  for (const pair of findElementsByTag(findElement(configuration, 'op_defaults'), 'nvpair'))
    if (getElementId(pair) === labTimeout.id && pair.attributes.value === labTimeout.value)
      editor.set(pair, { value: `${labTimeout.markerMs}ms` });
  return trial.toString();
}

function parseAction(operation: Element, primitive: Element): PlannedAction {
  const attributes = findElement(operation, 'attributes');
  // A parameter whose name starts with a digit cannot be an XML attribute.
  const numbered = getChildElements(attributes, 'param').map(
    ({ attributes: { name = '', value = '' } }) => [name, value] as const,
  );
  const parameters = new Map<string, string>();
  const meta = new Map<string, string>();
  for (const [name, value] of [...Object.entries(attributes?.attributes ?? {}), ...numbered])
    if (name.startsWith('CRM_meta_')) meta.set(name.slice('CRM_meta_'.length), value);
    else if (name !== 'crm_feature_set') parameters.set(name, value);

  const { id = '', class: standard = '', provider = '', type = '' } = primitive.attributes;
  const { operation: name = '', on_node: node = '' } = operation.attributes;
  const intervalMs = Number(meta.get('interval') ?? 0);
  const hasLabTimeout = Number(meta.get('timeout')) === labTimeout.markerMs;
  return {
    resource: stripCloneSuffix(id),
    node,
    name: name === 'monitor' && intervalMs === 0 ? 'probe' : name,
    standard,
    provider,
    type,
    intervalMs,
    timeoutMs: hasLabTimeout ? labTimeout.ms : Number(meta.get('timeout')),
    hasLabTimeout,
    parameters,
    meta,
  };
}

/** Lists the agent calls in one or more transition graphs. */
export const listGraphActions = (graphs: Element): readonly PlannedAction[] =>
  findElementsByTag(graphs, 'action_set')
    .flatMap((set) => getChildElements(set, 'rsc_op'))
    .flatMap((operation) => getChildElements(operation, 'primitive').map((item) => parseAction(operation, item)));

/** Whether a rule may give a resource other values on one node than on another. */
const variesByNode = (cib: Element): boolean =>
  ['resources', 'rsc_defaults', 'op_defaults']
    .flatMap((section) => findElementsByTag(findElement(cib, 'configuration', section), 'rule'))
    .some((rule) => 'id-ref' in rule.attributes || findElement(rule, 'expression'));

/**
 * Reads how Pacemaker would probe, start, monitor, promote, demote and stop each primitive. Rules are evaluated with
 * the current time and node attributes.
 * @param cib - the output of `cibadmin --query`
 * @param nodes - the names of the nodes that may run resources
 * @throws CommandFailedError if the scheduler rejects the CIB
 */
export async function readPlannedActions(host: Host, cib: string, nodes: readonly string[]): Promise<PlannedActions> {
  const actions: PlannedAction[] = [];
  for (const node of variesByNode(parseXml(cib, 'cib', 'the CIB')) ? nodes : [undefined]) {
    const options = { input: buildUnhinderedCib(cib, node), timeoutMs: 120_000, leavesNoProcess: true };
    const { stdout } = await runOrThrow(host, sh(planActionsScript), options);
    actions.push(...listGraphActions(parseXml(stdout, 'graphs', 'the transition graph')));
  }
  return Map.groupBy(actions, ({ resource }) => resource);
}

/**
 * Lists a primitive's actions of one kind on a node, one for each interval. An action that was planned only on other
 * nodes stands in for the one on this node.
 */
export function listActionsForNode(
  actions: readonly PlannedAction[],
  name: string,
  node?: string,
): readonly PlannedAction[] {
  const named = actions.filter((action) => action.name === name);
  const byInterval = Map.groupBy(named, ({ intervalMs }) => intervalMs);
  return [...byInterval.values()].flatMap((all) => all.find((action) => action.node === node) ?? all.slice(0, 1));
}

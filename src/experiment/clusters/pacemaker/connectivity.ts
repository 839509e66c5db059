import { findElementsByTag, parseCibScore } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import type { Element } from '../../../formats/xml.ts';
import { listActionsForNode } from './planned-actions.ts';
import type { ClusterWithMeta } from './resource-meta.ts';
import { listActionsOf } from './resources.ts';

/**
 * Explains why a network monitoring agent would not trigger a failover. By itself, such an agent only sets a node
 * attribute (Pacemaker Explained, "Moving Resources Due to Connectivity Changes").
 * @returns undefined for other agents, or if a rule acts on the attribute
 */
export function describeNetworkMonitorRisk(cluster: ClusterWithMeta, primitive: Element): string | undefined {
  const { cib } = cluster;
  const [action] = listActionsForNode(listActionsOf(cluster, primitive), 'start');
  if (action?.type !== 'ping' && action?.type !== 'ethmonitor') return undefined;
  const { resource: id, type, parameters } = action;
  const name =
    parameters.get('name') ?? (type === 'ping' ? 'pingd' : `ethmonitor-${parameters.get('interface') ?? ''}`);
  const rules = findElementsByTag(cib, 'rule');
  const testsAttribute = (rule: Element) =>
    findElementsByTag(rule, 'expression').some(({ attributes }) => attributes.attribute === name);
  const usesAsScore = ({ attributes }: Element) => attributes['score-attribute'] === name;
  if (rules.some((rule) => testsAttribute(rule) && !usesAsScore(rule))) return undefined;
  if (!rules.some(usesAsScore))
    return `no rule uses the "${name}" attribute set by ${id}, so a network failure will not trigger a failover`;
  const score = Number(parameters.get('multiplier') ?? 1) * (parameters.get('host_list')?.match(/\S+/g)?.length ?? 1);
  const stickiness = [...cluster.actions.keys()].map((other) =>
    parseCibScore(cluster.getMeta(other, 'resource-stickiness')),
  );
  return stickiness.some((value) => value >= score)
    ? `${id} sets the "${name}" attribute to at most ${score}, which does not exceed resource-stickiness, ` +
        `so a network failure will not trigger a failover; increase the "multiplier" parameter of ${id}`
    : undefined;
}

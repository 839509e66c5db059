import type { Lab } from '../../../config/lab.ts';
import { findElementsByTag, getElementId, parseCibScore } from '../../../drivers/clusters/pacemaker/cib-attributes.ts';
import { getChildElements, findElement, type Element } from '../../../formats/xml.ts';
import { LabError } from '../../../model/errors.ts';
import type { Host } from '../../../model/host.ts';
import { formatElapsed, joinWithAnd } from '../../../util/text.ts';
import type { TopLevelResource, ConfigRisk } from '../inspection.ts';
import { isCibFalse, isCibTrue } from '../../../drivers/clusters/pacemaker/cib.ts';
import {
  describeIgnoredProperties,
  getEffectiveProperties,
} from '../../../drivers/clusters/pacemaker/cluster/properties.ts';
import { collectRisks, type PossibleRisk } from './collect-risks.ts';
import { describeNetworkMonitorRisk } from './connectivity.ts';
import { findConstraintRisks } from './constraint-risks.ts';
import { stripDelayNodeNames } from '../../../drivers/clusters/pacemaker/fencing/delay.ts';
import { readExternalStartRisks } from './outside-starts.ts';
import { type CibWithStatus, readCibWithStatus, listUserResources, listActionsOf } from './resources.ts';
import { listConstraintsByKind, listMemberNodeNames, listTopLevelResourceElements } from './resource-links.ts';
import { listRunningMonitors } from './agent-calls.ts';
import { listActionsForNode } from './planned-actions.ts';
import { type ClusterWithMeta, type MetaName, readResourceMeta } from './resource-meta.ts';

/*
 * Finds risky settings that neither the scenarios nor the scheduler expose, because they only matter in rare or
 * double failures. All are based on Pacemaker Explained. No such list is complete, so no all-clear is reported.
 */

type RiskySetting<Name = string> = readonly [
  name: Name,
  isRisky: (value: string) => boolean,
  effect: string,
  explains?: ConfigRisk['explains'],
];

const isTrue = (value: string) => !isCibFalse(value);
const oneOf =
  (...values: readonly string[]) =>
  (value: string) =>
    values.includes(value);

const riskyProperties: readonly RiskySetting[] = [
  ['stonith-enabled', isCibFalse, 'failed nodes are never fenced', 'split-brain'],
  [
    'startup-fencing',
    isCibFalse,
    'the cluster starts resources without first fencing nodes that are missing at startup',
  ],
  ['enable-startup-probes', isCibFalse, 'the cluster does not detect resources already running on a joining node'],
  ['stop-orphan-resources', isCibFalse, 'deleted resources keep running'],
  ['shutdown-lock', isCibTrue, 'resources do not fail over when their node shuts down'],
];

const riskyMetaAttributes: readonly RiskySetting<MetaName>[] = [
  [
    'requires',
    oneOf('nothing', 'quorum'),
    'it can start on another node before the failed node has been fenced',
    'split-brain',
  ],
  ['multiple-active', oneOf('block', 'stop_only'), 'it requires manual recovery if found active on multiple nodes'],
  ['is-managed', isCibFalse, 'the cluster neither restarts nor moves it'],
  ['maintenance', isTrue, 'the cluster neither monitors nor moves it'],
];

const findRiskySettings = <Name>(
  table: readonly RiskySetting<Name>[],
  values: { get(name: Name): string | undefined },
) =>
  table.flatMap(([name, isRisky, effect, explains]) => {
    const value = values.get(name);
    return value !== undefined && isRisky(value) ? { name, value, effect, explains } : [];
  });

const slowMonitorMs = 120_000;
const shortTimeoutMs = 5000;
/** The default in corosync 3.1 (corosync.conf(5)). */
const defaultTokenMs = 3000;

/** Checks whether one of two nodes fences later than the other. The same fixed delay on both does not help. */
function hasFencingDelay(cib: Element): boolean {
  const delays = findElementsByTag(cib, 'nvpair')
    .map(({ attributes: { name = '', value = '' } }) => ({ name, value }))
    .filter(
      ({ name, value }) =>
        /^(pcmk_delay_(base|max)|delay|priority-fencing-delay)$/.test(name) && /[1-9]/.test(stripDelayNodeNames(value)),
    );
  const isFixed = ({ name }: { readonly name: string }) => name === 'pcmk_delay_base' || name === 'delay';
  const devices = findElementsByTag(cib, 'primitive').filter(({ attributes }) => attributes.class === 'stonith');
  const areEqual =
    delays.length === devices.length &&
    delays.every((delay) => isFixed(delay) && delay.value === delays[0]?.value && !delay.value.includes(':'));
  return delays.length > 0 && !areEqual;
}

const getClusterProperties = ({ cib }: CibWithStatus) => getEffectiveProperties(findElement(cib, 'configuration'));

/** Returns a property in lower case. crm_mon's summary has a few of them, with their rules evaluated. */
function getPropertyValue(cluster: CibWithStatus, name: string): string | undefined {
  const reported = findElement(cluster.state, 'summary', 'cluster_options')?.attributes[name];
  return reported ?? getClusterProperties(cluster).get(name)?.value.toLowerCase();
}

function findPropertyRisks(cluster: CibWithStatus): readonly PossibleRisk[] {
  const properties = getClusterProperties(cluster);
  return riskyProperties.map(([portable, isRisky, effect, explains]) => {
    const actual = getPropertyValue(cluster, portable) ?? '';
    const { name = portable, value = actual } = properties.get(portable) ?? {};
    return isRisky(actual) && { message: `${name} is ${isRisky(value) ? value : actual}, so ${effect}`, explains };
  });
}

function findClusterRisks(
  cluster: CibWithStatus,
  { cluster: corosync }: Pick<Lab, 'cluster'>,
): readonly PossibleRisk[] {
  const { cib, state } = cluster;
  const nodes = listMemberNodeNames(cluster.state).length;
  const fences = !isCibFalse(getPropertyValue(cluster, 'stonith-enabled'));
  const standbyNodes = getChildElements(findElement(state, 'nodes'), 'node').filter(
    ({ attributes }) => attributes.standby === 'true',
  );
  const risks = [
    fences &&
      nodes === 2 &&
      !hasFencingDelay(cib) &&
      'neither node is given priority by a fencing delay (pcmk_delay_base), ' +
        'so the nodes may fence each other during a network partition',
    nodes === 2 &&
      corosync.wait_for_all === false &&
      'wait_for_all is false, so a fenced node may reboot and fence the survivor',
    corosync.token < defaultTokenMs &&
      `the token timeout is ${corosync.token} ms (corosync default: ${defaultTokenMs} ms), ` +
        'so a node may be fenced after only a brief stall',
    nodes > 2 &&
      getPropertyValue(cluster, 'no-quorum-policy') === 'ignore' &&
      'no-quorum-policy is set to "ignore", so an isolated node may fence all the others',
  ];
  return [
    ...findPropertyRisks(cluster),
    ...describeIgnoredProperties(findElement(cib, 'configuration')),
    ...risks,
    ...standbyNodes.map(
      ({ attributes }) => `${attributes.name ?? ''} is in standby, so resources cannot fail over to it`,
    ),
  ];
}

function findPrimitiveRisks(
  cluster: ClusterWithMeta,
  primitive: Element,
  resource: TopLevelResource,
): readonly PossibleRisk[] {
  const id = getElementId(primitive);
  const { monitorMs } = resource.primitives.find((member) => member.id === id) ?? {};
  const meta = { get: (name: MetaName) => cluster.getMeta(id, name) };
  const actions = listActionsOf(cluster, primitive);
  const onFail = (name: string) => listActionsForNode(actions, name)[0]?.meta.get('on_fail')?.toLowerCase() ?? '';
  const timeoutMs = Math.min(...listRunningMonitors(actions).map((action) => action.timeoutMs));
  const monitor = resource.isPromotable ? 'monitor operation for the Promoted role' : 'monitor operation';
  const networkRisk = describeNetworkMonitorRisk(cluster, primitive);
  const risks: readonly PossibleRisk[] = [
    monitorMs === undefined && {
      explains: 'undetected',
      message: `${id} has no ${monitor}, so the cluster will not detect its failures`,
    },
    (monitorMs ?? 0) > slowMonitorMs && {
      explains: 'undetected',
      message:
        `${id} has a monitor interval of ${formatElapsed(monitorMs ?? 0)}, ` +
        'so a failure may go undetected for that long',
    },
    timeoutMs < shortTimeoutMs &&
      `${id} has a monitor timeout of ${timeoutMs / 1000}s, so high load may cause spurious failures`,
    onFail('stop') === 'ignore' && {
      explains: 'split-brain',
      message:
        `the stop operation of ${id} has on-fail=ignore, ` + 'so the resource may run on two nodes after a failed stop',
    },
    onFail('stop') === 'block' &&
      `the stop operation of ${id} has on-fail=block, so a failed stop requires manual recovery`,
    /^(ignore|block|stop)$/.test(onFail('start')) &&
      `the start operation of ${id} has on-fail=${onFail('start')}, so a failed start is not retried on another node`,
  ];
  return [
    ...findRiskySettings(riskyMetaAttributes, meta).map(({ name, value, effect, explains }) => ({
      message: `${id} has ${name}=${value}, so ${effect}`,
      explains,
    })),
    ...risks,
    networkRisk !== undefined && { explains: 'not-moved', message: networkRisk },
  ];
}

/** Returns a single finding for all primitives, because they usually inherit their threshold. */
function findThresholdRisks(cluster: ClusterWithMeta, resources: readonly TopLevelResource[]): readonly ConfigRisk[] {
  const ids = resources
    .flatMap(({ primitives }) => primitives)
    .filter(({ id, threshold }) => threshold && cluster.getMeta(id, 'failure-timeout') === undefined)
    .map(({ id }) => id);
  const consequence =
    'a resource that reaches the threshold on a node cannot return there until its fail count is cleared';
  return ids.length === 0
    ? []
    : [{ message: `migration-threshold is set without failure-timeout on ${joinWithAnd(ids)}, so ${consequence}` }];
}

/** Finds location constraints that move a healthy resource or were left behind by a move or ban command. */
function findLocationRisks(
  cluster: ClusterWithMeta,
  { id, primitives, isSingle, isPromotable }: TopLevelResource,
): readonly string[] {
  const stickiness = primitives.reduce(
    (sum, item) => sum + parseCibScore(cluster.getMeta(item.id, 'resource-stickiness')),
    0,
  );
  const locations = listConstraintsByKind(cluster.cib, 'rsc_location').flatMap((item) =>
    item.resources.includes(id) ? item.constraint : [],
  );
  const scoreOn = (node: string) =>
    locations.reduce(
      (sum, { attributes }) => sum + (attributes.node === node ? parseCibScore(attributes.score) : 0),
      0,
    );
  const [best = '', second] = listMemberNodeNames(cluster.state).toSorted((a, b) => scoreOn(b) - scoreOn(a));
  const failsBack = second !== undefined && scoreOn(second) >= 0 && scoreOn(best) - scoreOn(second) > stickiness;
  return [
    ...locations.flatMap((item) =>
      getElementId(item).startsWith('cli-')
        ? `constraint ${getElementId(item)} is left over from a move or ban; ` +
          `to remove it, run: crm_resource --clear -r ${item.attributes.rsc ?? id}`
        : [],
    ),
    ...(isSingle && !isPromotable && failsBack
      ? [
          `${id}'s location preference for ${best} exceeds its resource-stickiness, ` +
            'so it will fail back when that node recovers, causing a second outage',
        ]
      : []),
  ];
}

/** Finds the risks in the cluster properties, resources and constraints. */
export function findConfigRisks(cluster: ClusterWithMeta, lab: Pick<Lab, 'cluster'>): readonly ConfigRisk[] {
  const resources = listUserResources(cluster);
  const resourceRisks = resources.flatMap((resource) => {
    const tops = listTopLevelResourceElements(cluster.cib).filter(
      (top) => getElementId(top) === resource.id && top.name !== 'bundle',
    );
    const risks = tops.flatMap((top) => [
      ...(resource.skipReason === undefined ? [] : [`${resource.skipReason}, so it will not run on any node`]),
      ...findElementsByTag(top, 'primitive').flatMap((primitive) => findPrimitiveRisks(cluster, primitive, resource)),
      ...findLocationRisks(cluster, resource),
    ]);
    return collectRisks(risks, resource.id);
  });
  return [
    ...collectRisks(findClusterRisks(cluster, lab)),
    ...resourceRisks,
    ...findThresholdRisks(cluster, resources),
    ...findConstraintRisks(cluster, resources),
  ];
}

/**
 * Checks whether one node failure or an even partition would lose quorum. The scheduler is unaware of votes.
 * @param votes - the output of `corosync-quorumtool -s`
 */
export function findQuorumRisks(cluster: CibWithStatus, votes: string): readonly ConfigRisk[] {
  const parseField = (name: string) => Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(votes)?.[1]);
  const total = parseField('Total votes');
  const needed = parseField('Quorum');
  const ignoresQuorum = getPropertyValue(cluster, 'no-quorum-policy') === 'ignore';
  if (parseField('Nodes') < 2 || ignoresQuorum) return [];
  if (total > 2 && total % 2 === 0 && total !== needed && needed > total / 2 && !votes.includes('AutoTieBreaker'))
    return [
      {
        message:
          `the cluster has ${total} votes and no tie-breaker, ` +
          'so both sides lose quorum if a network partition splits it in half',
      },
    ];
  if (total !== needed) return [];
  const detail =
    parseField('Expected votes') === 2 ? ' (corosync.conf has neither "two_node: 1" nor a quorum device)' : '';
  return [
    {
      message: `quorum requires all ${total} votes, so the cluster loses quorum if any node fails${detail}`,
      explains: 'not-running',
    },
  ];
}

/** Implements `ClusterInspector.readPacemakerRisks`: checks quorum, the configuration and externally started units. */
export async function readPacemakerRisks(nodes: readonly [Host, ...Host[]], lab: Lab): Promise<readonly ConfigRisk[]> {
  const [cluster, votes] = await Promise.all([
    readCibWithStatus(nodes[0]),
    nodes[0].read(['corosync-quorumtool', '-s']),
  ]);
  // Check the output, because the exit code for a quorate cluster varies between corosync versions.
  if (!votes.stdout.includes('Total votes'))
    throw new LabError(`cannot read the vote count from corosync: ${votes.stderr.trim()}`);
  const [getMeta, unitRisks] = await Promise.all([
    readResourceMeta(nodes[0], cluster.text),
    readExternalStartRisks(nodes, listUserResources(cluster)),
  ]);
  return [...findQuorumRisks(cluster, votes.stdout), ...findConfigRisks({ ...cluster, getMeta }, lab), ...unitRisks];
}

import { children, descend, type Element, element, parseXml } from '../../../formats/xml.ts';
import { quote } from '../../../hosts/quote.ts';
import { LabError } from '../../../model/errors.ts';
import type { Reader } from '../../../model/host.ts';
import type { Inspection, Resource } from '../inspection.ts';
import { agentOf, attributesOf, type Configured, durationIn, operationsOf } from './agent-calls.ts';
import { isFalse, within } from './cib.ts';
import { isIdle } from './crm-mon.ts';
import { withoutNodes } from './fence-delay.ts';
import { storageIds } from './wanted-resources.ts';

/** The configuration of a cluster, and what Pacemaker makes of it. */
interface Cluster {
  readonly cib: Element;
  /** The output of `crm_mon -1 --output-as=xml`. */
  readonly state: Element;
}

async function readCluster(node: Reader): Promise<Cluster> {
  const [cib, state] = await Promise.all([
    node.read(['cibadmin', '--query']),
    node.read(['crm_mon', '-1', '--output-as=xml']),
  ]);
  const failed = [cib, state].find(({ code }) => code !== 0);
  if (failed) throw new LabError(`Pacemaker on ${node.name} does not answer: ${failed.stderr.trim()}`);
  return clusterIn(cib.stdout, state.stdout);
}

/** @param cib the output of `cibadmin --query` @param state that of `crm_mon -1 --output-as=xml` @throws BadInput */
export const clusterIn = (cib: string, state: string): Cluster => ({
  cib: parseXml(cib, 'cib', 'the CIB'),
  state: parseXml(state, 'pacemaker-result', 'crm_mon'),
});

const named = (root: Element | undefined, name: string) => (root ? within(root) : []).filter((e) => e.name === name);
const idOf = ({ attributes: { id = '' } }: Element) => id;
const nodesOf = ({ state }: Cluster) =>
  children(descend(state, 'nodes'), 'node')
    .filter(({ attributes: { type = 'member' } }) => type === 'member')
    .map(({ attributes: { name = '' } }) => name);

/** The resources of the user: all but fence devices, and those that lab made for the shared disk. */
export function resourcesIn(cluster: Cluster): readonly Resource[] {
  const isOfLab = (primitive: Element) => Object.values<string>(storageIds).includes(idOf(primitive));
  const isFenceDevice = (primitive: Element) =>
    instancesOf(cluster, [idOf(primitive)]).some(({ attributes }) => attributes.resource_agent?.startsWith('stonith:'));
  return children(descend(cluster.cib, 'configuration', 'resources'))
    .filter(({ name }) => name !== 'template')
    .filter((top) => top.name === 'bundle' || named(top, 'primitive').some((p) => !isOfLab(p) && !isFenceDevice(p)))
    .map((top) => resourceOf(cluster, top));
}

/** The elements of crm_mon for these primitives. The instances of a clone are db:0, db:1 … */
const instancesOf = ({ state }: Cluster, ids: readonly string[]) =>
  named(state, 'resource').filter((one) => ids.includes(idOf(one).replace(/:\d+$/, '')));

/** The meta attributes of a clone, with the defaults that agents read. Undefined for other resources. */
function cloneMeta(cluster: Cluster, top: Element): ReadonlyMap<string, string> | undefined {
  if (top.name !== 'clone' && top.name !== 'master') return undefined;
  const given = attributesOf(cluster.cib, [top], 'meta_attributes');
  const isOn = (name: string) => !isFalse(given.get(name) ?? 'false');
  const meta = new Map([
    ['clone', '0'],
    ['clone-max', String(nodesOf(cluster).length)],
    ['clone-node-max', '1'],
    ...given,
  ]);
  for (const name of ['notify', 'globally-unique']) meta.set(name, String(isOn(name)));
  if (top.name === 'clone' && !isOn('promotable')) return meta;
  // Pacemaker called the role Master before 2.1, and still sets both names.
  for (const limit of ['max', 'node-max']) {
    const value = given.get(`promoted-${limit}`) ?? given.get(`master-${limit}`) ?? '1';
    meta.set(`promoted-${limit}`, value).set(`master-${limit}`, value);
  }
  return meta;
}

function resourceOf(cluster: Cluster, top: Element): Resource {
  const { cib } = cluster;
  const clone = cloneMeta(cluster, top);
  const primitives = named(top, 'primitive').map((primitive) => {
    const configured: Configured = { cib, primitive, clone };
    const intervals = operationsOf(configured, 'monitor').flatMap(
      ({ attributes }) => durationIn(attributes.interval) ?? [],
    );
    const monitorMs = intervals.length > 0 ? Math.max(...intervals) : undefined;
    return { id: idOf(primitive), agent: agentOf(configured), monitorMs };
  });
  const ids = [top, ...named(top, 'group'), ...named(top, 'primitive')].map(idOf);
  const isPromotable = clone?.has('promoted-max') ?? false;
  const longestMonitorMs = Math.max(0, ...primitives.map(({ monitorMs = 0 }) => monitorMs));
  return {
    id: idOf(top),
    primitives,
    isPromotable,
    isSingle: !clone || clone.get(isPromotable ? 'promoted-max' : 'clone-max') === '1',
    fencesOnFailure: [top, descend(cib, 'configuration', 'op_defaults')].some(asksForFencing),
    ...constraintsOn(cluster, ids),
    // An agent may give a replica its promotion score only with the next monitor.
    reactsWithinMs: 5000 + (isPromotable ? 5000 + longestMonitorMs : 0),
    leftAlone: top.name === 'bundle' ? 'lab does not check bundles' : whyLeftAlone(instancesOf(cluster, ids)),
  };
}

/** Whether an operation has on-fail=fence. A stop has that by default, and must not fail, so it does not count. */
const asksForFencing = (root: Element | undefined) =>
  named(root, 'op').some(({ attributes }) => attributes['on-fail'] === 'fence' && attributes.name !== 'stop') ||
  named(root, 'nvpair').some(({ attributes: { name, value } }) => name === 'on-fail' && value === 'fence');

function whyLeftAlone(instances: readonly Element[]): string | undefined {
  const disabled = instances.find(({ attributes }) => attributes.target_role?.toLowerCase() === 'stopped');
  return disabled && `${idOf(disabled)} has the target-role Stopped`;
}

/** @param ids those of a resource, and of all that it contains */
function constraintsOn(cluster: Cluster, ids: readonly string[]) {
  const constraints = descend(cluster.cib, 'configuration', 'constraints');
  const concerns = (constraint: Element) =>
    within(constraint).some(({ name, attributes: { id, rsc, 'with-rsc': other } }) =>
      [rsc, other, name === 'resource_ref' ? id : undefined].some((one) => one !== undefined && ids.includes(one)),
    );
  const isApart = (constraint: Element) => constraint.attributes.score === '-INFINITY';
  const colocations = children(constraints, 'rsc_colocation').filter(concerns);
  // crm_mon also lists the bans that follow from rules. It writes -INFINITY as -1000000.
  const bans = children(descend(cluster.state, 'bans'), 'ban')
    .map(({ attributes }) => attributes)
    .filter(({ resource = '', weight }) => ids.includes(resource) && Number(weight) <= -1_000_000);
  const forbidden = [
    ...bans.map(({ id = '', node = '', master_only: old, 'promoted-only': isOfRole = old }) => {
      return `may not ${isOfRole === 'true' ? 'be promoted' : 'run'} on ${node}: constraint ${id}`;
    }),
    ...colocations.filter(isApart).map((one) => `may not share a guest with another resource: constraint ${idOf(one)}`),
  ];
  if (instancesOf(cluster, ids).some(({ attributes }) => attributes.managed === 'false'))
    forbidden.push('is not managed by the cluster: is-managed or maintenance');
  const banned = bans.map(({ node = '' }) => node);
  if (descend(cluster.state, 'summary', 'cluster_options')?.attributes['symmetric-cluster'] === 'false') {
    const locations = children(constraints, 'rsc_location').filter(concerns);
    // A location without a node has a rule, which may allow any node.
    const isAllowed = (node: string) => locations.some(({ attributes }) => (attributes.node ?? node) === node);
    const others = nodesOf(cluster).filter((node) => !isAllowed(node));
    banned.push(...others);
    forbidden.push(
      ...others.map((node) => `may not run on ${node}: symmetric-cluster is false, and no location allows it`),
    );
  }
  return { banned, forbidden, isColocated: colocations.some((one) => !isApart(one)) };
}

/** Sources: Pacemaker Explained, "Special Options for Fencing Resources" and "Cluster Options". */
export function risksIn(cluster: Cluster): readonly string[] {
  const options = descend(cluster.state, 'summary', 'cluster_options')?.attributes ?? {};
  const nodes = nodesOf(cluster).length;
  const hasDelay = named(cluster.cib, 'nvpair').some(
    ({ attributes: { name = '', value = '' } }) =>
      /^(pcmk_delay_(base|max)|delay|priority-fencing-delay)$/.test(name) && /[1-9]/.test(withoutNodes(value)),
  );
  if (options['stonith-enabled'] === 'false') return ['stonith-enabled is false, so the cluster fences nobody'];
  if (nodes === 2 && !hasDelay)
    return ['no fence device has a delay (pcmk_delay_base), so the two nodes may fence each other in a split'];
  if (nodes > 2 && options['no-quorum-policy'] === 'ignore')
    return ['no-quorum-policy is ignore, so a single node may fence all others in a split'];
  return [];
}

export const inspection: Inspection = {
  resources: async (node) => resourcesIn(await readCluster(node)),
  risks: async (node) => risksIn(await readCluster(node)),
  isIdle,
  holdBack({ id: rsc }) {
    const id = `lab-check-${rsc}`;
    const everywhere = element('expression', { id: `${id}-node`, attribute: '#uname', operation: 'defined' });
    const rule = element('rule', { id: `${id}-rule`, score: '-INFINITY' }, [everywhere]);
    const constraint = element('rsc_location', { id, rsc }, [rule]).replace(/\n */g, '');
    const cibadmin = (...options: readonly string[]) =>
      quote(['cibadmin', ...options, '--scope', 'constraints', '--xml-text', constraint]);
    return [cibadmin('--modify', '--allow-create'), cibadmin('--delete')];
  },
};

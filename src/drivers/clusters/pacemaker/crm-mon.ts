import { type BasicChange, type Change, command, wait } from '../../../model/change.ts';
import { LabError } from '../../../model/errors.ts';
import type { CommandResult, Host, HostName, HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import {
  getChildElements,
  findElement,
  type Element,
  parseXml,
  XmlElement,
  listSelfAndDescendants,
} from '../../../formats/xml.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import { memoize, recentOutputCount } from '../../../util/memoize.ts';
import { poll } from '../../../util/poll.ts';
import { task } from '../../../steps/task.ts';
import { type BarredPlacement, type ClusterView, mergeFenceHistories } from '../view.ts';
import { findElementsByTag } from './cib-attributes.ts';
import {
  type DegradedInstance,
  getHistoryKey,
  hasStalePendingMonitor,
  listDegradedInstances,
  parseFailures,
  toFailCountFailure,
} from './diagnosis/operation-results.ts';
import { listAwaitingPromotion } from './diagnosis/promotion.ts';
import { parseReplicaReadiness, type ReplicaReadiness } from './diagnosis/replicas.ts';
import {
  listUniqueResourceIds,
  type PacemakerSettings,
  parsePacemakerSettings,
  stripCloneSuffix,
} from './cluster/settings.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';
import { formatElapsed } from '../../../util/text.ts';

/** The cluster state reported by `crm_mon -1 --output-as=xml` (Pacemaker 2.1, crm_mon-2.*.rng). */
export interface PacemakerState extends Required<Omit<ClusterView, 'troubles'>>, PacemakerSettings, ReplicaReadiness {
  /** corosync node IDs, by node name. */
  readonly nodeIds: ReadonlyMap<string, string>;
  /** The designated controller (DC). Empty during an election. */
  readonly controller: string;
  /** Resources with an agent action in progress on any node. */
  readonly changing: readonly string[];
  /** Resources whose failures are ignored because of on-fail=ignore. */
  readonly ignored: readonly string[];
  /** See `listAwaitingPromotion`. */
  readonly awaitingPromotion: readonly string[];
  /** Fail counts since the last cleanup, with keys such as `web on molly`. */
  readonly failCounts: ReadonlyMap<string, number>;
  readonly degraded: readonly DegradedInstance[];
}

const listNames = (nodes: readonly Element[]) => nodes.map(({ attributes: { name = '' } }) => name);

const isTrue = (element: Element | undefined, name: string) => element?.attributes[name] === 'true';

/** Probe results that stop Pacemaker from starting a resource on that node: OCF_ERR_ARGS to OCF_ERR_CONFIGURED. */
const hardErrors = /^[2-6]$/;

/**
 * Computes `ClusterView.barred`, ignoring fence devices and nodes that a constraint bans the resource from anyway.
 * @param groups - the resources in each group, clone and bundle
 */
function listBarredPlacements(
  elements: readonly Element[],
  groups: ReadonlyMap<string, readonly string[]>,
): readonly BarredPlacement[] {
  const byTag = (kind: string) => elements.filter(({ name }) => name === kind);
  const shouldRun = (id: string) =>
    byTag('resource').some(
      ({ attributes: { id: instanceId, resource_agent: agent = '', target_role: role, managed, orphaned } }) =>
        stripCloneSuffix(instanceId) === id &&
        !agent.startsWith('stonith:') &&
        role !== 'Stopped' &&
        managed === 'true' &&
        orphaned !== 'true',
    );
  const isBanned = (id: string, guest: string) =>
    byTag('ban').some(
      ({ attributes: { resource = '', node, master_only: masterOnly, 'promoted-only': promotedOnly = masterOnly } }) =>
        node === guest && promotedOnly !== 'true' && (resource === id || groups.get(resource)?.includes(id)),
    );
  // In an opt-in cluster, a resource only runs where a constraint allows it, so it may not be installed elsewhere.
  const isOptIn = byTag('cluster_options')[0]?.attributes['symmetric-cluster'] === 'false';
  return byTag('resource_history').flatMap((history) => {
    const { id, 'fail-count': count = 0, 'migration-threshold': threshold } = history.attributes;
    const resource = stripCloneSuffix(id);
    const guest = (history.parent instanceof XmlElement && history.parent.attributes.name) || '';
    const failedProbe = getChildElements(history, 'operation_history').some(
      ({ attributes: { task, rc = '' } }) => task === 'probe' && hardErrors.test(rc) && !isOptIn,
    );
    // A threshold of 0 means no limit.
    const hasReachedThreshold = Number(count) >= (Number(threshold) || Infinity);
    return (failedProbe || hasReachedThreshold) && shouldRun(resource) && !isBanned(resource, guest)
      ? { resource, guest }
      : [];
  });
}

const filterResources = (elements: readonly Element[]) => elements.filter(({ name }) => name === 'resource');

/** Computes `ClusterView.groups`. */
function parseGroups(elements: readonly Element[]): ReadonlyMap<string, readonly string[]> {
  const groups = elements
    .filter(({ name }) => /^(group|clone|bundle)$/.test(name))
    .map(
      (group) =>
        [
          stripCloneSuffix(group.attributes.id),
          listUniqueResourceIds(filterResources(listSelfAndDescendants(group))),
        ] as const,
    );
  return new Map(groups);
}

function isChanging(resource: Element, elements: readonly Element[]): boolean {
  const { pending, role = '' } = resource.attributes;
  return (pending !== undefined && !hasStalePendingMonitor(resource, elements)) || role.endsWith('ing');
}

function parseResourceFlags(elements: readonly Element[]) {
  const resources = filterResources(elements);
  const promotable = elements.filter(({ name, attributes }) => name === 'clone' && attributes.multi_state === 'true');
  return {
    changing: listUniqueResourceIds(resources.filter((resource) => isChanging(resource, elements))),
    ignored: listUniqueResourceIds(resources.filter(({ attributes }) => attributes.failure_ignored === 'true')),
    unmanaged: listUniqueResourceIds(resources.filter(({ attributes }) => attributes.managed === 'false')),
    promotable: listUniqueResourceIds(filterResources(promotable.flatMap(listSelfAndDescendants))),
  };
}

/** Determines where each resource is running or promoted, and which resources are down because they failed. */
function parsePlacement(elements: readonly Element[], failures: readonly { readonly id: string }[]) {
  const runs = new Map<string, readonly string[]>();
  const promoted = new Map<string, readonly string[]>();
  const broken = new Set<string>();
  for (const resource of filterResources(elements)) {
    const { id = '', role = 'Stopped', target_role: targetRole } = resource.attributes;
    const plainId = stripCloneSuffix(id);
    // crm_mon shows the Starting role while a start is in progress. The resource is not running yet.
    const isUp = !isTrue(resource, 'failed') && !/^(Stopped|Starting|Stopping)$/.test(role);
    const locations = isUp ? listNames(getChildElements(resource, 'node')) : [];
    runs.set(plainId, [...(runs.get(plainId) ?? []), ...locations]);
    // Pacemaker called this role Master before 2.1.
    if (/^(Promoted|Master)$/.test(role)) promoted.set(plainId, [...(promoted.get(plainId) ?? []), ...locations]);
    // Do not report disabled or unmanaged resources, which the user may have stopped deliberately.
    const shouldRun = targetRole !== 'Stopped' && (isTrue(resource, 'managed') || isTrue(resource, 'blocked'));
    if (!isUp && shouldRun && failures.some((failure) => failure.id === plainId)) broken.add(plainId);
  }
  return { runs, promoted, broken };
}

function parseFenceHistory(root: Element) {
  const events = getChildElements(findElement(root, 'fence_history'), 'fence_event').map((event) => event.attributes);
  const successes = events.filter(({ status, action }) => status === 'success' && action !== 'on');
  return {
    // If a lost node returns before it is fenced, Pacemaker stops reporting it as unclean but still fences it.
    toBeFenced: events.filter(({ status }) => status === 'pending').map(({ target }) => target),
    fencedAt: mergeFenceHistories(
      successes.map(({ target = '', completed = '' }) => ({ fencedAt: { [target]: completed } })),
    ),
  };
}

/**
 * Lists the fail counts that crm_mon's full output lacks. It omits a resource's history on a node where the resource
 * has only been probed, as is the case once a change of agent has erased its failed operations (Pacemaker 2.1.5).
 */
function listHiddenFailCounts(root: Element, failCountXml: string | undefined): readonly Element[] {
  if (failCountXml === undefined) return [];
  const shown = findElementsByTag(root, 'resource_history').map(getHistoryKey);
  return findElementsByTag(parseXml(failCountXml, 'pacemaker-result', 'crm_mon'), 'resource_history').filter(
    (history) => history.attributes['fail-count'] !== undefined && !shown.includes(getHistoryKey(history)),
  );
}

const parseCrmMonXml = memoize((xml) => parseXml(xml, 'pacemaker-result', 'crm_mon'), recentOutputCount);

/**
 * Parses crm_mon's XML output.
 * @param failCountXml - the output of `failCountArgv`
 * @throws InvalidInputError if the text is in any other format
 */
export function parseCrmMon(xml: string, failCountXml?: string): PacemakerState {
  const root = parseCrmMonXml(xml);
  const nodes = getChildElements(findElement(root, 'nodes'), 'node');
  const isJoiningOrLost = (node: Element) => isTrue(node, 'pending') || isTrue(node, 'unclean');
  const { toBeFenced, fencedAt } = parseFenceHistory(root);
  const hidden = listHiddenFailCounts(root, failCountXml);
  const elements = [...listSelfAndDescendants(root), ...hidden];
  const { failCounts, failures: failedOperations } = parseFailures(elements);
  const failures = [...failedOperations, ...hidden.map(toFailCountFailure)];
  const settings = parsePacemakerSettings(root);
  const { runs, promoted, broken } = parsePlacement(elements, failures);
  const groups = parseGroups(elements);
  return {
    ...settings,
    ...parseResourceFlags(elements),
    controller: findElement(root, 'summary', 'current_dc')?.attributes.name ?? '',
    nodes: listNames(nodes.filter(({ attributes: { type = 'member' } }) => type === 'member')),
    nodeIds: new Map(nodes.map(({ attributes: { name = '', id = '' } }) => [name, id])),
    quorate: isTrue(findElement(root, 'summary', 'current_dc'), 'with_quorum'),
    online: listNames(nodes.filter((node) => isTrue(node, 'online') && !isJoiningOrLost(node))),
    // Pacemaker also reports a node as standby while it is joining.
    standby: listNames(nodes.filter((node) => isTrue(node, 'standby') && !isTrue(node, 'pending'))),
    unclean: listNames(nodes.filter((node) => isTrue(node, 'unclean') || toBeFenced.includes(node.attributes.name))),
    off: listNames(nodes.filter((node) => !isTrue(node, 'online') && !isTrue(node, 'unclean'))),
    fencedAt,
    runs,
    promoted,
    groups,
    failCounts,
    degraded: listDegradedInstances(elements),
    ...parseReplicaReadiness(root),
    awaitingPromotion: listAwaitingPromotion(root),
    fencing: Object.fromEntries(
      [...runs].flatMap(([id, [node]]) => (settings.fenceDevices.includes(id) && node ? [[id, node]] : [])),
    ),
    broken: [...broken],
    barred: listBarredPlacements(elements, groups),
    failed: [
      ...failures.map(({ message }) => message),
      ...(isTrue(findElement(root, 'summary', 'cluster_options'), 'maintenance-mode')
        ? [
            'resources cannot start in maintenance mode; ' +
              'to turn it off, run: crm_attribute --name maintenance-mode --delete',
          ]
        : []),
    ],
  };
}

/**
 * Parses the state that `crm_simulate --simulate --output-as=xml` predicts, or returns undefined if it printed none. It
 * exits with 1 if the transition cannot complete, as when an action has to wait for an unmanaged resource, but still
 * prints the state in which the cluster would be stuck.
 */
export function parseSimulatedState(output: string): PacemakerState | undefined {
  const [, revised] = /<revised_cluster_status>([^]*)<\/revised_cluster_status>/.exec(output) ?? [];
  return revised === undefined ? undefined : parseCrmMon(`<pacemaker-result>${revised}</pacemaker-result>`);
}

/** The command that produces the input for `parseCrmMon`. */
export const crmMonArgv = ['crm_mon', '-1', '--output-as=xml'] as const;

const failCountArgv = [...crmMonArgv, '--exclude=all', '--include=failcounts'] as const;

/** Runs crm_mon(8) unless the CIB has no fail count. Most callers read the CIB anyway, and share that read. */
async function readFailCounts(host: Pick<HostReader, 'read'>): Promise<CommandResult | undefined> {
  const cib = await host.read(['cibadmin', '-Q']);
  return cib.code === 0 && !cib.stdout.includes('"fail-count-') ? undefined : host.read(failCountArgv);
}

/**
 * Reads one node's view of the cluster. Returns undefined if the node is not running Pacemaker.
 * @param withAllFailCounts - also reads the CIB. Set it to decide whether a resource has failed
 */
export async function readPacemakerState(
  host: Pick<HostReader, 'read'>,
  { withAllFailCounts = false } = {},
): Promise<PacemakerState | undefined> {
  const [state, counts] = await Promise.all([
    host.read(crmMonArgv),
    withAllFailCounts ? readFailCounts(host) : undefined,
  ]);
  return state.code === 0 && !counts?.code ? parseCrmMon(state.stdout, counts?.stdout) : undefined;
}

/** Returns the entries of `failed` that are about a resource. They start with `web: ` or `web:0_start_0 `. */
export const listFailuresOf = ({ failed }: PacemakerState, id: string): readonly string[] =>
  failed.filter((text) => /^(\S+?)(:\d+)?(_[a-z]+(_to|_from)?_\d+ |: )/.exec(text)?.[1] === id);

/**
 * Whether Pacemaker has nothing left to start, stop or fence. Call this before reading the state, because
 * crm_mon(8) shows resources as stopped while they are being probed. Avoid needless calls: crmadmin(8) busy-waits
 * for the controller's reply.
 * @param controller - the designated controller, which is the only node that knows; looked up if omitted
 */
export async function isPacemakerIdle(host: Pick<HostReader, 'read'>, controller?: string): Promise<boolean> {
  // This prints `Designated Controller is: molly 2.1.5-a3f44794f94`.
  controller ??= /: (\S+)/.exec((await host.read(['crmadmin', '-D'])).stdout)?.[1] ?? '';
  return (await host.read(['crmadmin', '-S', controller])).stdout.includes('S_IDLE');
}

/** A change that waits for Pacemaker to finish reacting. Until then, crm_mon(8) shows the old state. */
export const waitForIdleChange: BasicChange = {
  is: 'act',
  message: 'wait for the cluster to settle',
  act: pollUntilSettled,
};

const settleTimeoutMs = 600_000;

/** How many times a resource may fail on one node before lab stops waiting. Pacemaker would retry indefinitely. */
export const maxResourceFailures = 3;

/**
 * Polls until the cluster is idle. Returns early if a node is lost or needs fencing, because the cluster may then
 * never become idle; the step's next check reports what happened.
 * @param onProgress - receives any new failures
 * @throws LabError if a resource keeps failing, or after 10 minutes
 */
async function pollUntilSettled(host: Host, onProgress: (text: string) => void, signal?: AbortSignal): Promise<void> {
  const before = await readPacemakerState(host);
  const isAtRest = async () =>
    !(await hasPlannedActions(host)) && isPacemakerIdle(host, before?.controller || undefined);
  const hasSettled = async () => {
    if (await poll(isAtRest, { timeoutMs: 5000, intervalMs: 250 })) return true;
    const current = await readPacemakerState(host);
    if (!current || current.unclean.length > 0 || before?.online.some((node) => !current.online.includes(node)))
      return true;
    // The scheduler also plans actions that Pacemaker will never start, such as a stop that is blocked.
    if (await isPacemakerIdle(host)) return true;
    const newFailures = current.failed.filter((text) => !before?.failed.includes(text)).join('; ');
    if (newFailures) onProgress(newFailures);
    for (const [where, count] of current.failCounts) {
      if (count - (before?.failCounts.get(where) ?? 0) < maxResourceFailures) continue;
      const [id = ''] = where.split(' on ');
      throw new LabError(`${id} keeps failing: ${newFailures}`);
    }
    return false;
  };
  if (await poll(hasSettled, { timeoutMs: settleTimeoutMs, signal })) return;
  signal?.throwIfAborted();
  throw new LabError(
    `on ${host.name}: the cluster is still starting or stopping resources after ${formatElapsed(settleTimeoutMs)}`,
  );
}

/**
 * Whether the scheduler would act on the current CIB. The controller appears idle until it notices a change.
 * `crm_resource --wait` makes the same check but sleeps for 2 s first (Pacemaker 2.1.5).
 */
async function hasPlannedActions(host: HostReader): Promise<boolean> {
  const { code, stdout } = await host.read(['crm_simulate', '--live-check', '--run']);
  return code !== 0 || /^Transition Summary:\s+\*/m.test(stdout);
}

/** Returns the command that clears a resource's failures and reprobes it. */
export const resourceCleanupCommand = (id: string): Change => command(['crm_resource', '--cleanup', '--resource', id]);

/**
 * Returns changes that clean up failed resources, which Pacemaker would not restart by itself, and then wait.
 * @param ids - the resources to wait for; other resources' failures are left for the user
 * @param problem - what is being waited for, as shown in the message
 */
export function planResourceRetry(
  state: PacemakerState | undefined,
  ids: readonly string[],
  problem?: string,
): readonly Change[] {
  const { broken = [], barred = [], failed = [] } = state ?? {};
  const abandoned = new Set([...broken, ...barred.map(({ resource }) => resource)]);
  const cleanups = [...abandoned].filter((id) => ids.includes(id)).map(resourceCleanupCommand);
  return [
    ...cleanups,
    ...(cleanups.length > 0 ? [waitForIdleChange] : []),
    wait([problem ?? [], failed].flat().join('; ')),
  ];
}

/**
 * Explains why a node has no cluster state. The stack does not start at boot, so it is off after the node was fenced.
 * A wait whose message changes soon reruns the earlier steps (engine/stalls.ts), which start it again.
 */
export async function describeMissingState(host: HostReader): Promise<string> {
  const { isOff } = await readUnitState(host, 'pacemaker');
  return isOff
    ? `Pacemaker is no longer running on ${host.name}; the node may have been fenced`
    : `Pacemaker is not responding on ${host.name}`;
}

/** Waits until Pacemaker reports all the given nodes as online. */
export const waitForNodesOnline = (on: HostName, nodes: readonly { readonly name: string }[]): Task => {
  // If the controller's second attempt to reach the CIB manager fails, it sleeps for another second.
  const waitPolicy = { timeoutMs: 180_000, startsSlowly: true, diagnose: diagnoseWith(['crm_mon', '-1']) } as const;
  return task({ title: 'Wait for all nodes to come online', waitPolicy }, async ({ host }) => {
    const state = await readPacemakerState(host);
    if (!state) return [wait(await describeMissingState(host))];
    const absent = nodes.filter(({ name }) => !state.online.includes(name));
    return absent.length > 0 ? [wait(`not online: ${absent.map(({ name }) => name).join(', ')}`)] : [];
  });
};

import { mergeFenceHistories, type ClusterView } from '../../../drivers/clusters/view.ts';
import { listMembershipProblems } from '../../../drivers/clusters/problems.ts';
import { addUnscoredSuccessors } from '../../../drivers/clusters/pacemaker/diagnosis/successors.ts';
import { listFailureErrors } from '../../../drivers/clusters/pacemaker/diagnosis/resource-problems.ts';
import { quoteArgv, renderShellVariables } from '../../../model/quote.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import type { Argv } from '../../../model/host.ts';
import { toPlainText } from '../../../util/text.ts';
import {
  type GuestReading,
  type ClusterMembers,
  ocfExitCodes,
  type PrimitiveResource,
  type ScriptResult,
  type TopLevelResource,
  type GuestScriptRunner,
} from '../inspection.ts';
import { showUnitScript, parseUnitProperties } from '../../../drivers/clusters/units.ts';
import { listGuestsWhereActive } from '../instances.ts';
import { builtInAgentReason } from './agent-calls.ts';
import { initialCibFile } from '../../../drivers/clusters/pacemaker/cib.ts';
import {
  type PacemakerState,
  readPacemakerState,
  isPacemakerIdle,
} from '../../../drivers/clusters/pacemaker/crm-mon.ts';
import type { ResourceActivity, ReportedClusterState } from '../../history/cluster-state.ts';
import { truncateText } from '../../../model/excerpt.ts';

/*
 * Reads a guest's actual state for the observer: units from systemd, IP addresses from the kernel, and everything
 * else from the agent. The guest's Pacemaker may be dead or wrong.
 */

/** Timeouts on an idle machine. crm_mon(8) may hang for two minutes if it starts at the same time as Pacemaker. */
const timeoutSeconds = { tool: 5, probe: 10 };

/** Probes run against this copy of the CIB, because some agents set scores and attributes when probed. */
const cibCopyPath = '/run/lab-probe-cib.xml';

/** Like Pacemaker, treat a probe result of "invalid parameter" or "not installed" as not running. */
const inactiveCodes = [ocfExitCodes.notRunning, 2, 5];

/** A primitive's state on one guest. `runs` counts as active unless the resource is promotable. */
interface ProbeResult {
  readonly is: 'promoted' | 'runs' | 'stopped' | 'unknown';
  readonly why?: string;
}

function probeScript({ id, agent }: PrimitiveResource, guest: string, seconds: number): string {
  if (typeof agent === 'object' && agent.unit !== undefined) return showUnitScript(agent.unit);
  if (typeof agent === 'object' && agent.address)
    return quoteArgv(['ip', '-brief', 'address', 'show', 'to', agent.address]);
  // crm_resource(8) supports every kind of agent and parameter, but is slower.
  const { argv, env } =
    typeof agent === 'object'
      ? agent.call('probe', guest)
      : { argv: ['crm_resource', '--resource', id, '--force-check', '--force'], env: {} };
  const variables = Object.entries({ ...env, CIB_file: cibCopyPath }).filter(([name]) => /^\w+$/.test(name));
  const command = quoteArgv(['timeout', '--kill-after=1', String(seconds), ...argv]);
  return `set -a; ${renderShellVariables(Object.fromEntries(variables))}${command} 2>&1`;
}

/** Explains that a unit is enabled at boot, or returns undefined if it is not. */
export function describeEnabledUnit(unit: string, unitProperties: Pick<ScriptResult, 'stdout'>): string | undefined {
  if (!parseUnitProperties(unitProperties).isEnabled) return undefined;
  return `the unit is enabled at boot; to disable it, run: systemctl disable ${unit.replace(/\.service$/, '')}`;
}

/** Ignores the loopback interface, where a server behind a load balancer holds the address unseen by clients. */
function parseAddressProbe({ code, stdout, stderr }: ScriptResult, nic: string | undefined): ProbeResult {
  if (code !== 0) return { is: 'unknown', why: `"ip address show" exited with code ${code}: ${stderr.trim()}` };
  const interfaces = stdout.match(/^\S+/gm) ?? [];
  return { is: interfaces.some((name) => name !== 'lo' || nic === 'lo') ? 'runs' : 'stopped' };
}

/** @param failedCodes - the exit codes that mean "failed and not promoted" */
function parseProbeResult(
  { id, agent }: PrimitiveResource,
  output: ScriptResult,
  failedCodes: readonly number[],
): ProbeResult {
  const { code, stdout, stderr } = output;
  if (typeof agent === 'object' && agent.unit !== undefined) {
    const { state, isOff } = parseUnitProperties(output);
    if (isOff) return { is: 'stopped' };
    if (state === 'active' || state === 'reloading')
      return { is: 'runs', why: describeEnabledUnit(agent.unit, output) };
    return { is: 'unknown', why: state === '' ? stderr.trim() : `${agent.unit} is ${state}` };
  }
  if (typeof agent === 'object' && agent.address) return parseAddressProbe(output, agent.parameters().get('nic'));
  if (code === ocfExitCodes.success || code === ocfExitCodes.degraded) return { is: 'runs' };
  if (code === ocfExitCodes.promoted || code === ocfExitCodes.promotedDegraded) return { is: 'promoted' };
  if (failedCodes.includes(code)) return { is: 'stopped' };
  // timeout(1) exits with 127 if the agent is not installed on the guest.
  if (inactiveCodes.includes(code) || (code === 127 && /^timeout: /.test(stdout))) return { is: 'stopped' };
  const result = code === 124 || code === 137 ? 'timed out' : `returned ${code}`;
  const lastLine = truncateText(toPlainText(stdout).split('\n').at(-1) ?? '', 200);
  return { is: 'unknown', why: `the probe of ${id} ${result}${lastLine ? `: ${lastLine}` : ''}` };
}

const notPromotedReason = "the agent's probe returned 0 (running), not 8 (promoted)";

function combineProbeResults({ isPromotable }: TopLevelResource, results: readonly ProbeResult[]): ResourceActivity {
  const active = results.filter(({ is }) => is === 'promoted' || (is === 'runs' && !isPromotable));
  const unknown = results.find(({ is }) => is === 'unknown');
  if (active.length === 0 && unknown) return { is: 'unknown', why: unknown.why };
  if (active.length === 0)
    return results.some(({ is }) => is === 'runs')
      ? { is: 'inactive', why: notPromotedReason, isReplica: true }
      : { is: 'inactive' };
  const areAllRunning = results.every(({ is }) => is === 'promoted' || is === 'runs');
  if (!areAllRunning && unknown) return { is: 'unknown', why: unknown.why };
  return { is: areAllRunning ? 'active' : 'partly', why: active.find(({ why }) => why)?.why };
}

/**
 * A resource that may run on every guest cannot cause split-brain, so the local Pacemaker's view is good enough.
 * Probing it may also have side effects: a ping probe notifies the cluster of a lost network.
 */
const needsProbe = ({ isSingle, primitives }: TopLevelResource) =>
  isSingle && primitives.every(({ agent }) => agent !== builtInAgentReason);

/**
 * Returns a script that refreshes the CIB copy when the node's on-disk configuration has changed. Rules and
 * promotable agents also depend on node attributes, so they get a fresh copy every time.
 */
function copyCibScript(resources: readonly TopLevelResource[], runsPacemaker: boolean, seconds: number): string {
  const { path } = initialCibFile;
  const needsAttributes = ({ isPromotable, primitives }: TopLevelResource) =>
    isPromotable || primitives.some(({ agent }) => typeof agent === 'string');
  const isCurrent = `[ -e ${path} ] && [ ${cibCopyPath} -nt ${path} ]`;
  const live = runsPacemaker ? `timeout ${seconds} cibadmin --query || ` : '';
  const copy = `(umask 077; { ${live}cat ${path}; } > ${cibCopyPath})`;
  return resources.some(needsAttributes) ? copy : `${isCurrent} || ${copy}`;
}

/**
 * Lists the primitives whose agents may still be choosing a primary. A node that has lost contact with the others
 * cannot tell whether there already is one.
 */
const listChoosingPrimary = ({ quorate, unclean, awaitingPromotion }: PacemakerState): readonly string[] =>
  quorate && unclean.length === 0 ? awaitingPromotion : [];

/** Returns why a probe could interfere with the cluster's work on this guest, or undefined if it is safe. */
function findReasonNotToProbe({ primitives }: TopLevelResource, guest: string, state: PacemakerState) {
  if (state.changing.length > 0) return 'a resource operation is still in progress';
  // pgsql counts its monitor calls in a file. If a probe is the deciding call, the score goes to the CIB copy, and
  // the count starts again.
  const choosing = listChoosingPrimary(state);
  const isCandidate = primitives.some(({ id }) => choosing.includes(id) && state.runs.get(id)?.includes(guest));
  return isCandidate ? 'its agent has not chosen a primary yet' : undefined;
}

async function probeResources(
  guest: GuestScriptRunner,
  resources: readonly TopLevelResource[],
  state: PacemakerState | undefined,
) {
  const probed: TopLevelResource[] = [];
  const postponed: (readonly [string, ResourceActivity])[] = [];
  for (const resource of resources.filter(needsProbe)) {
    const why = state && findReasonNotToProbe(resource, guest.name, state);
    if (why === undefined) probed.push(resource);
    else postponed.push([resource.id, { is: 'unknown', why }]);
  }
  if (probed.length === 0) return postponed;
  const timeoutScale = await guest.timeoutScale();
  const primitives = probed.flatMap((resource) => resource.primitives);
  const [, ...results] = await guest.run([
    copyCibScript(probed, state !== undefined, Math.ceil(timeoutSeconds.tool * timeoutScale)),
    ...primitives.map((primitive) =>
      probeScript(primitive, guest.name, Math.ceil(timeoutSeconds.probe * timeoutScale)),
    ),
  ]);
  // After a power loss, a database agent reports a crash. Pacemaker recovers the instance when the node rejoins.
  const crashCodes = state ? [ocfExitCodes.failedPromoted] : [ocfExitCodes.failedPromoted, ocfExitCodes.error];
  const activities = probed.map((resource) => {
    const getOutput = (primitive: PrimitiveResource) =>
      assertDefined(results[primitives.indexOf(primitive)], 'the result of a probe');
    const all = resource.primitives.map((primitive) =>
      parseProbeResult(primitive, getOutput(primitive), resource.isPromotable ? crashCodes : []),
    );
    return [resource.id, combineProbeResults(resource, all)] as const;
  });
  return [...postponed, ...activities];
}

/**
 * Reports which daemon is down, or undefined while Pacemaker is starting or stopping. corosync is checked too,
 * because Pacemaker's unit stays active while it waits indefinitely for corosync.
 */
async function readStackDownReason(guest: GuestScriptRunner): Promise<string | undefined> {
  const unitProperties = await guest.run([showUnitScript('pacemaker'), showUnitScript('corosync')]);
  const off = ['Pacemaker', 'corosync'].find(
    (_, n) => parseUnitProperties(assertDefined(unitProperties[n], 'the state of a unit')).isOff,
  );
  return off && `${off} is not running on ${guest.name}`;
}

/** Returns the resources that the cluster reports on a guest, as a comparable string. Fence devices are ignored. */
function serializePlacement(guest: string, view: ClusterView | undefined): string {
  const filterLocal = (places: ClusterView['runs']) =>
    [...(places ?? [])].filter(([id, guests]) => guests.includes(guest) && !view?.fenceDevices?.includes(id));
  return JSON.stringify([filterLocal(view?.runs), filterLocal(view?.promoted)].map((all) => all.map(([id]) => id)));
}

/** Returns the cached probe results, or undefined if any is unknown or the cluster has since acted on the guest. */
function getReusableProbeResults(
  cached: GuestReading,
  guest: string,
  view: ClusterView | undefined,
  resources: readonly TopLevelResource[],
) {
  const results = resources
    .filter(needsProbe)
    .map(({ id }) => [id, assertDefined(cached.activity[id], 'an answer')] as const);
  const isSame = serializePlacement(guest, cached.cluster?.view) === serializePlacement(guest, view);
  return isSame && results.every(([, { is }]) => is !== 'unknown') ? results : undefined;
}

/**
 * Implements `ClusterInspector.read`.
 * @throws UnreachableError
 */
export async function readPacemakerGuestState(
  guest: GuestScriptRunner,
  resources: readonly TopLevelResource[],
  cached?: GuestReading,
  controllerView?: PacemakerState,
): Promise<GuestReading> {
  const { name } = guest;
  const seconds = String(Math.ceil(timeoutSeconds.tool * (await guest.timeoutScale())));
  const node = {
    read: async (argv: Argv) => {
      const [output] = await guest.run([quoteArgv(['timeout', seconds, ...argv])]);
      return { argv, ...assertDefined(output, 'the result of a read') };
    },
  };
  const state = controllerView ?? (await readPacemakerState(node));
  // Debian's package starts a cluster whose only node is `node1`.
  const view = state && [...state.nodes, ...state.online].includes(name) ? state : undefined;
  const isIdleController =
    view?.controller === name &&
    view.changing.length + listChoosingPrimary(view).length === 0 &&
    (await isPacemakerIdle(node, name));
  const getReportedActivity = (resource: TopLevelResource): ResourceActivity => ({
    is: view && listGuestsWhereActive(view, resource).includes(name) ? 'active' : 'inactive',
  });
  const reported = resources.map((resource) => [resource.id, getReportedActivity(resource)] as const);
  const reusable = cached && getReusableProbeResults(cached, name, view, resources);
  const probed = reusable ?? (await probeResources(guest, resources, view));
  return {
    activity: Object.fromEntries([...reported, ...probed]),
    out: view ? undefined : await readStackDownReason(guest),
    cluster: view && {
      view: isIdleController ? await addUnscoredSuccessors(node, view) : view,
      isIdle: isIdleController,
    },
  };
}

/** Merges the nodes' views of the cluster. During a network partition, each side has its own controller. */
export function mergePacemakerReadings(
  readings: ReadonlyMap<string, GuestReading>,
  { nodes, guests }: ClusterMembers,
  resources: readonly TopLevelResource[],
): ReportedClusterState {
  const nodeReadings = [...readings].filter(([guest]) => nodes.includes(guest));
  const views = nodeReadings.flatMap(([, { cluster }]) => cluster?.view ?? []);
  const collect = (pick: (view: (typeof views)[number]) => readonly string[] | undefined) =>
    [...new Set(views.flatMap((view) => pick(view) ?? []))].toSorted();
  const listReportingGuests = (resource: TopLevelResource) =>
    [...readings].flatMap(([guest, { cluster }]) =>
      cluster && listGuestsWhereActive(cluster.view, resource).includes(guest) ? guest : [],
    );
  const listCandidates = ({ primitives }: TopLevelResource) =>
    collect(({ promotionCandidates }) => primitives.flatMap(({ id }) => promotionCandidates.get(id) ?? []));
  const isSettled = ({ out, cluster }: GuestReading) =>
    out !== undefined || (cluster !== undefined && readings.get(cluster.view.controller)?.cluster?.isIdle === true);
  return {
    fencedAt: mergeFenceHistories(views),
    active: Object.fromEntries(resources.map((resource) => [resource.id, listReportingGuests(resource)])),
    promotionCandidates: Object.fromEntries(
      resources.filter(({ isPromotable }) => isPromotable).map((resource) => [resource.id, listCandidates(resource)]),
    ),
    lost: views.length === 0 ? nodes : collect(({ online }) => guests.filter((node) => !online.includes(node))),
    unclean: collect(({ unclean }) => unclean),
    isBusy: !nodeReadings.every(([, reading]) => isSettled(reading)),
    out: Object.fromEntries(nodeReadings.flatMap(([guest, { out }]) => (out === undefined ? [] : [[guest, out]]))),
    failed: collect(({ failed }) => failed),
    obstacles: [
      ...(views.length === 0 ? ['Pacemaker is not running on any other guest'] : []),
      ...(views.length > 0 && !views.some(({ quorate }) => quorate) ? ['the cluster has no quorum'] : []),
      ...collect(({ switchedOff }) => switchedOff.map(({ message }) => message)),
    ],
    troubles: collect((view) =>
      [...listMembershipProblems(view, nodes), ...listFailureErrors(view, view.controller)].map(
        ({ message }) => message,
      ),
    ),
  };
}

import { getPrimaryGuest, type Guest, type Lab, scopeLabToHost } from '../config/lab.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { withExistingLabContext } from '../labs/existing-lab.ts';
import { listOutOfMemoryGuests } from './diagnosis/diagnose-run.ts';
import { describeOomKills } from '../drivers/checks/memory.ts';
import {
  isLabMissing,
  createLabNotFoundError,
  notifyIfNeverProvisioned,
  readGuestState,
} from '../labs/lab-not-found.ts';
import { type OutstandingRestore, readOutstandingRestore } from './preflight/outstanding-restore.ts';
import { type ActiveRun, readActiveRun } from './run-chapters.ts';
import { emitNotice, type Session } from '../labs/session.ts';
import { isClusterManaged, applyClusterMembership } from '../drivers/manual-cluster.ts';
import type { ClusterView } from '../drivers/clusters/view.ts';
import { readClusterProblemsOrFailure } from '../drivers/cluster-health.ts';
import { type ClusterProblem, formatProblemFix, listErrors } from '../drivers/clusters/problems.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import type { UnfinishedRun } from '../engine/journal.ts';
import { createCachedReaders } from '../engine/readers.ts';
import type { HostReaders } from '../model/step.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import { filterAsync } from '../util/async-arrays.ts';
import { decodeText } from '../model/change.ts';
import { readIfReachable, LabError, NotReadyError, UnreachableError } from '../model/errors.ts';
import { readFaultDescriptions } from '../steps/active-faults.ts';
import { readInterruptedRestore, readInterruptedSave } from './snapshot.ts';
import { getUserResourceLocations } from '../drivers/clusters/resource-locations.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labUp, verbatim, type Hint } from '../model/hint.ts';

/** The state of one guest. */
export interface GuestStatus {
  readonly name: string;
  readonly host: string;
  /** The guest's IPv4 address on the first network. */
  readonly address: string;
  /**
   * The domain state, such as `running`. It is `absent` if the host has no such domain, and `unknown` if the host
   * is unreachable.
   */
  readonly domain: string;
  /** A human-readable boot state, or `off` if the domain is not running. */
  readonly system: string;
  /** Cluster membership, or `none` if the guest is not a cluster node. */
  readonly node: 'online' | 'offline' | 'unknown' | 'none';
}

/** The state of a lab. The keys are part of the `lab status --json` output and must not be renamed. */
export interface Status {
  readonly lab: string;
  /** Active faults injected by `lab fault`, such as `cut molly, until 14:03:10`. Undefined if there are none. */
  readonly faults?: readonly string[];
  /** A human-readable location of the hosts. */
  readonly where: string;
  /**
   * Whether the hosts are running. Despite its name, this applies to every kind of host.
   * Only sandbox hosts can be `down`, or `absent` if the lab does not exist.
   */
  readonly dom0: 'up' | 'down' | 'absent';
  /** Why each stopped sandbox host exited, by host name. Any lines after the first are a hint. */
  readonly exitReasons?: Readonly<Record<string, Hint>>;
  /** The unreachable hosts, provided that at least one other host is reachable. */
  readonly unreachable?: readonly string[];
  /** `kvm` or `emulation`. Undefined for Xen and for containers. */
  readonly accelerator?: string;
  readonly emulationReason?: Hint;
  /** Empty if the hosts are down. */
  readonly guests: readonly GuestStatus[];
  /** Whether the cluster has quorum. Undefined if there is no cluster or its state is unknown. */
  readonly quorate?: boolean;
  /** The node running each fence device, including devices that lab did not create. */
  readonly fencing?: Readonly<Record<string, string>>;
  /** The guests on which each user-defined primitive is running and promoted, by resource ID. */
  readonly resources?: Readonly<
    Record<string, { readonly runs: readonly string[]; readonly promoted?: readonly string[] }>
  >;
  /** The resources that cannot start on some node until their failures are cleared. Undefined if there are none. */
  readonly failedResources?: readonly string[];
  /** Undefined with `storage: none`. VMs share a GFS2 filesystem; containers share a bind mount. */
  readonly sharedFilesystem?: {
    readonly directory: string;
    readonly type: 'gfs2' | 'bind';
    /** The reachable guests that have it mounted. */
    readonly mountedOn: readonly string[];
  };
  /** The current leaders, by service name. Only set for a service without Pacemaker. */
  readonly leaders?: Readonly<Record<string, readonly string[]>>;
  /** Other cluster problems, such as `stonith-enabled` being false. */
  readonly warnings?: readonly Hint[];
  /** Whether the cluster has no problems other than warnings. Undefined if no cluster is running. */
  readonly healthy?: boolean;
  /** The cluster's problems in causal order. `name` is one of the causes of `lab doctor`, and `fix` is a hint. */
  readonly problems?: readonly (Pick<ClusterProblem, 'name' | 'severity' | 'message'> & { readonly fix?: Hint })[];
  readonly activeRun?: ActiveRun;
  /** The last run, if it was killed. */
  readonly unfinished?: UnfinishedRun;
  /** The snapshot whose restore was interrupted. */
  readonly restoring?: string;
  /** The snapshot whose save left the guests suspended. */
  readonly saving?: string;
  /** Set if a check or test has ended without restoring the lab. `healthy` is then false. */
  readonly outstandingRestore?: OutstandingRestore;
  /** How to access a lab of the same name created by `sudo lab up` or, if the lab is absent, which labs exist. */
  readonly elsewhere?: Hint;
}

/**
 * Reads the lab's state without taking its lock.
 * @throws UnreachableError if no host responds, since the guests' state is then unknown
 */
export const readLabStatus = (
  session: Session,
): Promise<{ readonly lab: Lab; readonly status: Status; readonly exists: boolean }> =>
  withExistingLabContext(session, async (context) => {
    const [found, outstandingRestore] = await Promise.all([collectStatus(context), readOutstandingRestore(context)]);
    const status = outstandingRestore ? { ...found, healthy: false, outstandingRestore } : found;
    const hasGuests = status.guests.some(({ domain }) => domain !== 'absent');
    return { lab: context.lab, status, exists: hasGuests || !(await isLabMissing(context)) };
  });

async function collectStatus(context: LabContext): Promise<Status> {
  const { lab, hosts, journal, unreachableHosts } = context;
  const drivers = getDrivers(lab);
  await notifyIfNeverProvisioned(context);
  await warnIfOtherCreator(context);
  const on = createCachedReaders(hosts);
  const readings = await Promise.all(lab.guests.map((guest) => readGuest(context, on, guest))).catch(
    (error: unknown) => {
      if (error instanceof NotReadyError) return undefined; // The sandbox is not running.
      throw error;
    },
  );
  const guests = readings ?? [];
  const views = guests.flatMap(({ guest, cluster: view }) => (view ? { guest: guest.name, view } : []));
  const serviceView = readings && (await drivers.cluster.service?.view(on));
  const cluster = serviceView ?? findPrimaryView(views)?.view;
  const membership = getMembership(lab, readings, cluster);
  const hostWithGuest = readings && lab.guests.find(({ host }) => !unreachableHosts.has(host))?.host;
  // Read the lock before the journal, or a run that finishes in between would appear interrupted.
  const activeRun = await readActiveRun(context);
  const reachable = guests
    .filter(({ isStateKnown, guest }) => isStateKnown && guest.system !== 'off')
    .map(({ guest }) => guest.name);
  const [sharedFilesystem, problems, guestWarnings, unfinished, restoring, saving, faults, accelerator] =
    await Promise.all([
      readSharedFilesystem(context, reachable),
      readProblems(lab, on, serviceView ? { view: serviceView } : { ...findPrimaryView(views) }, reachable),
      readGuestWarnings(context, guests),
      journal.findUnfinishedRun(),
      readInterruptedRestore(context),
      readInterruptedSave(context),
      readFaultDescriptions(context),
      hostWithGuest ? drivers.hypervisor.accelerator?.(hosts.host(hostWithGuest), lab) : undefined,
    ]);
  const { warnings: clusterWarnings, ...health } = describeHealth(context, problems);
  const warnings = [...describePartitions(views), ...clusterWarnings, ...guestWarnings];
  return {
    lab: lab.name,
    faults: faults.length > 0 ? faults : undefined,
    where: formatLabLocation(lab),
    ...(readings ? { dom0: 'up' } : await readDownStatus(context)),
    exitReasons: readings && unreachableHosts.size === 0 ? undefined : await readHostExitReasons(context),
    unreachable: unreachableHosts.size > 0 ? [...unreachableHosts.keys()] : undefined,
    accelerator,
    emulationReason:
      accelerator === 'emulation' && hostWithGuest ? await explainEmulation(context, hostWithGuest) : undefined,
    ...membership,
    resources: cluster && !serviceView ? getUserResourceLocations(cluster, getStorageResourceIds(lab)) : undefined,
    ...health,
    sharedFilesystem,
    leaders: serviceView?.promoted && Object.fromEntries(serviceView.promoted),
    warnings: warnings.length > 0 ? warnings : undefined,
    activeRun,
    unfinished: activeRun ? undefined : unfinished,
    restoring: activeRun ? undefined : restoring,
    saving: activeRun ? undefined : saving,
  };
}

/** @param problems - undefined if the cluster cannot be read */
function describeHealth({ lab }: LabContext, problems: readonly ClusterProblem[] | undefined) {
  // `guests` and `quorate` already show these two.
  const unshown = (problems ?? []).filter(({ name }) => name !== 'node-missing' && name !== 'not-quorate');
  const failedResources = [...new Set(unshown.flatMap(({ failedResource }) => failedResource ?? []))];
  return {
    failedResources: failedResources.length > 0 ? failedResources : undefined,
    healthy: problems && listErrors(problems).length === 0,
    problems: problems?.map(({ name, severity, message, fix }) => ({
      name,
      severity,
      message,
      fix: fix && formatProblemFix(fix, lab.guests),
    })),
    warnings: unshown.map(({ message }) => message),
  };
}

type GuestReading = Awaited<ReturnType<typeof readGuest>>;

/**
 * Derives each guest's cluster membership, along with the cluster's quorum and fencing state.
 * @param readings - undefined if the sandbox is not running
 */
function getMembership(
  lab: Lab,
  readings: readonly GuestReading[] | undefined,
  cluster: ClusterView | undefined,
): Pick<Status, 'guests' | 'quorate' | 'fencing'> {
  const clusterLab = isClusterManaged(lab) ? lab : applyClusterMembership(lab, [cluster]);
  const nodes = filterLabToNodes(clusterLab).guests.map(({ name }) => name);
  const getNodeState = ({ guest, isStateKnown }: GuestReading): GuestStatus['node'] => {
    if (!nodes.includes(guest.name)) return 'none';
    if (cluster?.online.includes(guest.name)) return 'online';
    // An unreachable guest may still be a cluster member, whereas a stopped guest is known to be offline.
    return cluster || isStateKnown ? 'offline' : 'unknown';
  };
  const allNodesRead =
    readings?.every(({ isStateKnown, guest }) => isStateKnown || !nodes.includes(guest.name)) ?? false;
  const isKnown = nodes.length > 0 && (cluster !== undefined || allNodesRead);
  return {
    guests: (readings ?? []).map((reading) => ({ ...reading.guest, node: getNodeState(reading) })),
    quorate: isKnown ? (cluster?.quorate ?? false) : undefined,
    fencing: isKnown ? (cluster?.fencing ?? {}) : undefined,
  };
}

/** Reads the guests' mount tables, which stay readable while GFS2 is blocked waiting for fencing. */
async function readSharedFilesystem(
  { lab, hosts }: LabContext,
  guests: readonly string[],
): Promise<Status['sharedFilesystem']> {
  const directory = lab.sharedDirectory;
  if (directory === undefined) return undefined;
  const entry = lab.storage ? ` ${directory} gfs2 ` : ` ${directory} `;
  const mountedOn = await filterAsync(guests, async (guest) => {
    const mounts = await readIfReachable(() => hosts.host(guest).readFile('/proc/mounts'));
    return decodeText(mounts)?.includes(entry) ?? false;
  });
  return { directory, type: lab.storage ? 'gfs2' : 'bind', mountedOn };
}

/** A copied project uses the same lab name, so the original's status could be mistaken for its own. */
async function warnIfOtherCreator({ session, lab, hosts, creatorFile }: LabContext): Promise<void> {
  const creator = await creatorFile.readOtherCreator(hosts);
  if (creator !== undefined) emitNotice(session, `lab ${lab.name} was created by ${creator}`);
}

async function readDownStatus(
  context: LabContext,
): Promise<{ readonly dom0: 'absent' | 'down'; readonly elsewhere?: Hint }> {
  const { place } = context;
  if (await place.isAbsent()) return { dom0: 'absent', elsewhere: (await createLabNotFoundError(context)).advice };
  return { dom0: 'down', elsewhere: await place.findOtherOwnerHint() };
}

/** @throws NotReadyError if the sandbox is not running */
async function readGuest(context: LabContext, on: HostReaders['on'], guest: Guest) {
  const { lab, unreachableHosts } = context;
  const { name, host, address } = guest;
  const drivers = getDrivers(lab);
  const state = unreachableHosts.has(host) ? 'unknown' : await readGuestState(context, guest);
  const base = { name, host, address, domain: state ?? 'absent' };
  // If the host is unreachable, the state is `unknown`. That counts as alive, so the guest is queried directly.
  if (!isDomainAlive(state)) return { guest: { ...base, system: 'off' }, isStateKnown: true, cluster: undefined };
  if (state === 'paused') return { guest: { ...base, system: 'unreachable' }, isStateKnown: false, cluster: undefined };
  try {
    const system = on(name);
    const [{ message }, cluster] = await Promise.all([
      drivers.system.bootState(system),
      guest.cluster ? drivers.cluster.view(system) : undefined,
    ]);
    return { guest: { ...base, system: message }, isStateKnown: true, cluster };
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
    const isUnreachable = error instanceof UnreachableError || error instanceof NotReadyError;
    const description = isUnreachable ? 'unreachable' : (error.message.split('\n')[0] ?? '');
    return { guest: { ...base, system: description }, isStateKnown: false, cluster: undefined };
  }
}

/** Returns undefined if no host has exited. */
async function readHostExitReasons({ place }: LabContext): Promise<Status['exitReasons']> {
  const reasons = await place.readExitReasons();
  return reasons.size > 0 ? Object.fromEntries(reasons) : undefined;
}

/** Explains why the guests are running without KVM and how to fix it. */
async function explainEmulation({ hosts, lab }: LabContext, host: string): Promise<Hint | undefined> {
  const on = (name: string) => hosts.host(name);
  return getDrivers(lab).hypervisor.readEmulationReason?.({ host: on(host), on }, scopeLabToHost(lab, host));
}

/** The cluster as one guest sees it. */
interface NodeView {
  readonly guest: string;
  readonly view: ClusterView;
}

/**
 * Picks the view that best represents the cluster, preferring quorum and then the most online nodes. Ignores guests
 * that are not members of their own Pacemaker cluster, such as Debian's default one, whose only node is `node1`.
 */
function findPrimaryView(views: readonly NodeView[]): NodeView | undefined {
  const members = views.filter(({ guest, view }) => view.nodes?.includes(guest) ?? true);
  const byQuorum = (a: NodeView, b: NodeView) => Number(b.view.quorate) - Number(a.view.quorate);
  return members.toSorted((a, b) => byQuorum(a, b) || b.view.online.length - a.view.online.length)[0];
}

/** Describes the problems of individual guests. */
async function readGuestWarnings(context: LabContext, readings: readonly GuestReading[]): Promise<readonly Hint[]> {
  const { lab, hosts } = context;
  const reachable = lab.guests.filter((_, n) => readings[n]?.isStateKnown && readings[n].guest.system !== 'off');
  const withoutView = reachable.filter((guest) => !readings[lab.guests.indexOf(guest)]?.cluster);
  // A container's host knows of its OOM kills even if the container is unreachable.
  const readable = !lab.guestCapabilities.hasOwnKernel && readings.length > 0 ? lab.guests : reachable;
  const on = (name: string) => hosts.host(name);
  const [outOfMemory, stopped] = await Promise.all([
    listOutOfMemoryGuests(context, readable, { on }),
    readStoppedNodeWarnings(context, withoutView),
  ]);
  return [describeOomKills(outOfMemory) ?? [], stopped].flat();
}

/**
 * Warns about guests that the user configured as nodes but that have no running cluster.
 * @param guests - reachable guests that returned no cluster view
 */
async function readStoppedNodeWarnings({ lab, hosts }: LabContext, guests: readonly Guest[]): Promise<readonly Hint[]> {
  const { isNode } = getDrivers(lab).cluster;
  if (isClusterManaged(lab) || !isNode) return [];
  const isSetUp = async (guest: Guest) => (await readIfReachable(() => isNode(hosts.host(guest.name), guest))) ?? false;
  const names = (await filterAsync(guests, isSetUp)).map(({ name }) => name).join(', ');
  if (names === '') return [];
  const hint = advise(
    'if the cluster is running on another node, run ',
    labUp,
    '; otherwise, log in to a guest and run: ',
    verbatim('pcs cluster start --all'),
  );
  return [advise(`a cluster is configured on ${names} but is stopped or not responding; `, hint)];
}

/** Describes the nodes that have formed a cluster of their own. */
function describePartitions(views: readonly NodeView[]): readonly string[] {
  const members = findPrimaryView(views)?.view.online ?? [];
  return views
    .filter(({ guest, view }) => view.online.length > 0 && !members.includes(guest))
    .filter(({ view }) => !view.online.some((name) => members.includes(name)))
    .map(({ guest, view }) => `${guest} is in a separate cluster (members: ${view.online.join(', ')})`);
}

/** Returns undefined if no cluster is running. */
async function readProblems(
  lab: Lab,
  on: HostReaders['on'],
  { guest, view }: Partial<NodeView>,
  responding: readonly string[],
): Promise<readonly ClusterProblem[] | undefined> {
  if (!view) return undefined;
  // The cluster needs some seconds to notice that a guest is off or frozen.
  const online = view.troubles ? view.online : view.online.filter((name) => responding.includes(name));
  const host = on(guest ?? getPrimaryGuest(filterLabToNodes(lab)).name);
  return readClusterProblemsOrFailure(lab, { host, on }, { view: { ...view, online }, withFenceDaemon: true });
}

/** Returns the IDs of the resources that lab created for the shared disk. */
const getStorageResourceIds = (lab: Lab) => lab.storage && getDrivers(lab).cluster.storageIds;

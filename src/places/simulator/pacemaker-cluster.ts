import { Cib } from './cib.ts';
import { hasCorosyncQuorum, listCorosyncMembers, getCorosyncState } from './corosync.ts';
import { canReachFenceDaemon } from './fence-xvm.ts';
import { listRunningGuests } from './guests.ts';
import { appendJournalEntry } from './journal.ts';
import { isPackageInstalled } from './packages.ts';
import type { RunningDomain } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';
import { findDescendants, XmlElement } from './xml.ts';

export interface ResourceStatus {
  readonly id: string;
  /** The clone that this resource is an instance of. */
  readonly clone?: string;
  readonly agent: string;
  /** The node that the resource is running on; undefined if it is stopped. */
  readonly on: string | undefined;
  readonly failed: boolean;
}

const isPacemakerActive = ({ state }: SimulatedMachine) => state.services.pacemaker?.active === 'active';

/** The cluster as seen from one node. */
export class PacemakerCluster {
  readonly #world: SimulatedWorld;
  readonly localNode: SimulatedMachine;
  readonly members: readonly SimulatedMachine[];
  readonly nodes: readonly { id: number; name: string }[];
  readonly cib: Cib;
  readonly quorate: boolean;
  /** The cluster's name in corosync.conf. */
  readonly name: string;

  constructor(world: SimulatedWorld, localNode: SimulatedMachine) {
    const ring = getCorosyncState(localNode);
    this.#world = world;
    this.localNode = localNode;
    this.members = listCorosyncMembers(world, localNode).filter(isPacemakerActive);
    this.quorate = hasCorosyncQuorum(world, localNode);
    this.nodes = ring?.nodes ?? [];
    this.name = ring?.cluster ?? '';
    this.cib = new Cib(this.members, ring?.cluster ?? '', this.nodes);
    this.cib.addNodes(
      this.nodes.filter(({ id }) => this.members.some((member) => getCorosyncState(member)?.id === id)),
    );
  }

  getNodeName(machine: SimulatedMachine): string {
    return this.nodes.find(({ id }) => id === getCorosyncState(machine)?.id)?.name ?? machine.name;
  }

  /** Lists the members that have had time to join. */
  listOnlineNodes(): readonly SimulatedMachine[] {
    return this.members.filter(({ state }) => this.#world.bootTimesSince(state.services.pacemaker?.since ?? 0) > 0.8);
  }

  /** Whether the cluster has had enough time to apply its last configuration change. */
  get isSettled(): boolean {
    return this.#world.bootTimesSince(this.#world.state.configured) > 0.5;
  }

  /** Lists the attributes of the constraints that keep a resource off a node. */
  listBans(): readonly XmlElement['attributes'][] {
    return this.cib
      .findAll('rsc_location')
      .map(({ attributes }) => attributes)
      .filter(({ score }) => score === '-INFINITY');
  }

  /** Whether a constraint keeps a resource off a node. */
  isBanned(resource: string, node: string): boolean {
    return this.listBans().some((ban) => ban.rsc === resource && ban.node === node);
  }

  /**
   * Lists the resources, each placed on an online node that it is not banned from. A fence device starts only if
   * dom0 responds to its monitor operation; other agents always start. Nothing starts without quorum.
   */
  listResources(): readonly ResourceStatus[] {
    const bans = Map.groupBy(this.listBans(), ({ rsc }) => rsc);
    return this.cib.findAll('primitive').flatMap((primitive): readonly ResourceStatus[] => {
      const id = primitive.attributes.id ?? '';
      const agent = getAgent(primitive);
      const clone = findCloneId(primitive);
      if (clone !== undefined) return this.#listCloneInstances(id, clone, agent, primitive);
      const candidate =
        this.quorate && this.isSettled
          ? this.listOnlineNodes().find((node) => !bans.get(id)?.some((ban) => ban.node === this.getNodeName(node)))
          : undefined;
      const canStart =
        candidate !== undefined &&
        (agent !== 'stonith:fence_xvm' || canReachFenceDaemon(this.#world, candidate, buildFenceXvmArgs(primitive)));
      const on = candidate && canStart ? this.getNodeName(candidate) : undefined;
      return [{ id, agent, on, failed: candidate !== undefined && !canStart }];
    });
  }

  /** Lists one clone instance per online node. A filesystem counts as started wherever it is mounted. */
  #listCloneInstances(id: string, clone: string, agent: string, primitive: XmlElement): readonly ResourceStatus[] {
    const { directory } = getParameters(primitive);
    return this.listOnlineNodes().map((node) => {
      const mounted = node.running?.mounts?.some(({ at }) => at === directory);
      const isRunning =
        agent === 'ocf:pacemaker:controld' ? this.#isDlmRunning(node) : agent === 'ocf:heartbeat:Filesystem' && mounted;
      const failed = agent === 'ocf:heartbeat:Filesystem' && node.running?.mountFailed === true;
      return { id, clone, agent, on: isRunning ? this.getNodeName(node) : undefined, failed };
    });
  }

  /** ocf:pacemaker:controld refuses to start with stonith-enabled=false. It needs killall (psmisc) to stop. */
  #isDlmRunning(node: SimulatedMachine): boolean {
    const hasPackages = isPackageInstalled(node.tree, 'psmisc') && isPackageInstalled(node.tree, 'dlm-controld');
    // A running lock manager stays up while the cluster applies a configuration change.
    const started = this.isSettled || node.running?.mounts !== undefined;
    return this.quorate && started && hasPackages && this.cib.isFencingEnabled;
  }

  /** Lists the cloned filesystems that a node should mount. They require the lock manager on that node. */
  listFilesystems(node: SimulatedMachine): readonly { readonly device: string; readonly directory: string }[] {
    const primitives = this.cib.findAll('primitive').filter((primitive) => findCloneId(primitive) !== undefined);
    const hasDlm =
      primitives.some((primitive) => getAgent(primitive) === 'ocf:pacemaker:controld') && this.#isDlmRunning(node);
    if (!hasDlm || !this.listOnlineNodes().some(({ name }) => name === node.name)) return [];
    return primitives
      .filter((primitive) => getAgent(primitive) === 'ocf:heartbeat:Filesystem')
      .map((primitive) => {
        const { device = '', directory = '' } = getParameters(primitive);
        return { device, directory };
      });
  }
}

const getAgent = (primitive: XmlElement) =>
  ['class', 'provider', 'type']
    .map((name) => primitive.attributes[name])
    .filter(Boolean)
    .join(':');

function findCloneId(primitive: XmlElement): string | undefined {
  const { parent } = primitive;
  return parent instanceof XmlElement && parent.name === 'clone' ? parent.attributes.id : undefined;
}

/** Returns a resource's instance_attributes. */
function getParameters(primitive: XmlElement): Readonly<Record<string, string>> {
  const pairs = findDescendants(primitive, 'nvpair');
  return Object.fromEntries(pairs.map((pair) => [pair.attributes.name ?? '', pair.attributes.value ?? '']));
}

/** Converts a fence device's attributes to fence_xvm(8) options. */
function buildFenceXvmArgs(primitive: XmlElement): readonly string[] {
  const pairs = findDescendants(primitive, 'nvpair');
  const value = (name: string) => pairs.find((pair) => pair.attributes.name === name)?.attributes.value;
  const options = [
    ['-k', 'key_file'],
    ['-a', 'multicast_address'],
    ['-p', 'ipport'],
    ['-t', 'timeout'],
  ] as const;
  return options.flatMap(([flag, name]) => (value(name) ? [flag, value(name) ?? ''] : []));
}

/** Returns this machine's view of the cluster, or undefined if Pacemaker is not running. */
export function findPacemakerCluster(world: SimulatedWorld, machine: SimulatedMachine): PacemakerCluster | undefined {
  return isPacemakerActive(machine) && getCorosyncState(machine) ? new PacemakerCluster(world, machine) : undefined;
}

/**
 * Fences a node that lost power without leaving the cluster, provided that a survivor has quorum and a fence
 * device. The guest stays off: fence_virtd does not start a stopped domain, although it reports success
 * (fence-agents, agents/virt/server/libvirt.c, libvirt_reboot).
 * @returns whether the node was fenced
 */
export function fenceLostNode(world: SimulatedWorld, lost: RunningDomain): boolean {
  if (lost.services.pacemaker?.active !== 'active') return false;
  for (const survivor of listRunningGuests(world)) {
    if (survivor.running === lost) continue;
    const cluster = findPacemakerCluster(world, survivor);
    const target = cluster?.nodes.find(({ id }) => id === lost.services.corosync?.ring?.id);
    if (!cluster || !target || !cluster.quorate || !cluster.cib.isFencingEnabled) continue;
    const device = findFencingNode(cluster, target.name);
    if (device === undefined) continue;
    logFenceOperation(world, survivor.name, 'reboot', target.name, device);
    return true;
  }
  return false;
}

/**
 * Decides the fence race in a partitioned two-node cluster, where both nodes keep quorum (two_node). The node whose
 * fence device has the longer pcmk_delay_base survives. If the delays are equal, both are fenced.
 * @returns the fenced nodes, which the caller must reboot
 */
export function resolveFenceRace(
  world: SimulatedWorld,
  machines: readonly SimulatedMachine[],
): readonly SimulatedMachine[] {
  const clusters = machines.flatMap((machine) => findPacemakerCluster(world, machine) ?? []);
  if (clusters.length !== 2 || clusters.some((cluster) => !cluster.cib.isFencingEnabled)) return [];
  const getFenceDelay = (cluster: PacemakerCluster) => {
    const device = cluster.cib
      .findAll('primitive')
      .find((primitive) =>
        listFenceTargets(cluster, primitive.attributes.id ?? '').includes(cluster.getNodeName(cluster.localNode)),
      );
    return Number.parseInt((device && getParameters(device).pcmk_delay_base?.replace(/.*:/, '')) ?? '0', 10);
  };
  const longest = Math.max(...clusters.map(getFenceDelay));
  const fencedClusters = clusters.filter(
    (cluster) => clusters.every((peer) => getFenceDelay(peer) === longest) || getFenceDelay(cluster) < longest,
  );
  for (const fenced of fencedClusters) {
    const other = clusters.find((cluster) => cluster !== fenced) as PacemakerCluster;
    logFenceOperation(
      world,
      other.localNode.name,
      'reboot',
      fenced.getNodeName(fenced.localNode),
      other.getNodeName(other.localNode),
    );
  }
  return fencedClusters.map(({ localNode }) => localNode);
}

/** Returns the node that is running a fence device for `target`. */
export function findFencingNode(cluster: PacemakerCluster, target: string): string | undefined {
  return cluster
    .listResources()
    .find(({ id, on }) => on !== undefined && listFenceTargets(cluster, id).includes(target))?.on;
}

export function logFenceOperation(
  world: SimulatedWorld,
  on: string,
  operation: string,
  target: string,
  device: string,
): void {
  const text = `Operation '${operation}' targeting ${target} by ${device} for pacemaker-controld: OK`;
  appendJournalEntry(world, on, 'pacemaker', 'pacemaker-fenced[901]', text);
}

/** Lists the nodes that a device can fence (pcmk_host_map). */
function listFenceTargets(cluster: PacemakerCluster, id: string): readonly string[] {
  const device = cluster.cib.findAll('primitive').find((primitive) => primitive.attributes.id === id);
  const map = device && findDescendants(device, 'nvpair').find((pair) => pair.attributes.name === 'pcmk_host_map');
  return (map?.attributes.value ?? '').split(/[;,\s]+/).map((pair) => pair.split(':')[0] ?? '');
}

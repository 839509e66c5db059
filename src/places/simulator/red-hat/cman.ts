import { getBootStage, listGuestNics, listRunningGuests } from '../guests.ts';
import { listIpAddresses } from '../network-programs.ts';
import type { CmanState } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import type { ClusterConf } from './cman-conf.ts';
import { readRedHatHostname } from './release.ts';
import { readRpmVersion } from './rpms.ts';

/** Returns the state of this machine's cman, if it is running. */
export function getCmanState({ state }: SimulatedMachine): CmanState | undefined {
  return state.services.cman?.cman;
}

/**
 * Whether cman dates from RHEL 5.1 or earlier. In those versions, the init script sets no network parameters and
 * `cman_tool status` omits the quorum disk's votes.
 */
export const hasRhel51Cman = ({ tree }: SimulatedMachine) => /^2\.0\.[0-7]\d-/.test(readRpmVersion(tree, 'cman') ?? '');

/**
 * Joins the cluster under this machine's name in cluster.conf, using that name's address from /etc/hosts.
 * @returns cman's error message on failure
 */
export function joinCmanCluster(machine: SimulatedMachine, conf: ClusterConf): CmanState | string {
  const node = readRedHatHostname(machine.tree);
  const local = conf.nodes.find(({ name }) => name === node || name === node.split('.')[0]);
  if (conf.name === '') return 'cman not started: No cluster name in cluster.conf';
  if (!local) return "cman not started: Can't find local node name in cluster.conf";
  if (!(local.id > 0))
    return "cman not started: CCS does not have a nodeid for this node, run 'ccs_tool addnodeids' to fix";
  if (new Set(conf.nodes.map(({ id }) => id)).size < conf.nodes.length) return 'cman not started: nodeid is not unique';
  if (conf.twoNode && conf.nodes.length !== 2) return 'cman not started: two_node set but there are more than 2 nodes';
  if (conf.twoNode && conf.expectedVotes !== 1) return 'cman not started: two_node set but expected_votes not set to 1';
  const address = resolveLocalAddress(machine, local.name);
  if (address === undefined) return `cman not started: local node name "${local.name}" has no address of this host`;
  const { name: cluster, version, nodes, twoNode, expectedVotes, postJoinDelay, quorumd } = conf;
  const settings = { cluster, version, nodes, twoNode, expectedVotes, postJoinDelay, quorumd };
  return { ...settings, node: local.name, address, fenceDomain: false, settled: [local.name] };
}

/** Resolves a name through /etc/hosts to a local address. If that is 127.0.0.1, no other node can reach cman. */
function resolveLocalAddress(machine: SimulatedMachine, name: string): string | undefined {
  const lines = (machine.tree.readText('/etc/hosts') ?? '')
    .split('\n')
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
  const address = lines.find(([, ...names]) => names.includes(name))?.[0];
  const local = ['127.0.0.1', ...listIpAddresses(machine)];
  return address !== undefined && local.includes(address) ? address : undefined;
}

const findBridge = (machine: SimulatedMachine) =>
  listGuestNics(machine).find(({ address }) => address !== undefined)?.bridge;

/**
 * Lists the cluster members, including this machine. Members list each other in cluster.conf and share a cluster
 * name, config_version and bridge.
 */
export function listCmanMembers(world: SimulatedWorld, machine: SimulatedMachine): readonly SimulatedMachine[] {
  const local = getCmanState(machine);
  if (!local) return [];
  const others = listRunningGuests(world).filter((other) => {
    const remote = getCmanState(other);
    if (other.name === machine.name || !remote || !other.running || getBootStage(world, other.running) === 'kernel')
      return false;
    const since = Math.max(other.state.services.cman?.since ?? 0, machine.state.services.cman?.since ?? 0);
    const areConnected =
      remote.address !== '127.0.0.1' && local.address !== '127.0.0.1' && world.bootTimesSince(since) > 0.3;
    const isSameCluster =
      remote.cluster === local.cluster && remote.version === local.version && findBridge(other) === findBridge(machine);
    const listEachOther =
      local.nodes.some(({ name }) => name === remote.node) && remote.nodes.some(({ name }) => name === local.node);
    return areConnected && isSameCluster && listEachOther;
  });
  const getNodeId = (member: SimulatedMachine) =>
    local.nodes.find(({ name }) => name === getCmanState(member)?.node)?.id ?? 0;
  return [machine, ...others].sort((a, b) => getNodeId(a) - getNodeId(b));
}

export interface QuorumStatus {
  readonly votes: number;
  readonly needed: number;
  readonly quorate: boolean;
}

/**
 * Returns the votes that the quorum disk gives this node, if any. qdiskd takes a while to start voting. In a
 * network partition, only the side with the qdiskd master (here, the lowest node ID) receives the votes.
 */
export function getQuorumDiskVotes(world: SimulatedWorld, machine: SimulatedMachine): number | undefined {
  const isVoting = ({ state }: SimulatedMachine) =>
    state.services.qdiskd && world.bootTimesSince(state.services.qdiskd.since) > 1.5;
  const local = getCmanState(machine);
  if (!local?.quorumd || !isVoting(machine)) return undefined;
  const getNodeId = (member: SimulatedMachine) =>
    local.nodes.find(({ name }) => name === getCmanState(member)?.node)?.id ?? Number.POSITIVE_INFINITY;
  const [master] = listRunningGuests(world)
    .filter((other) => isVoting(other) && getCmanState(other)?.cluster === local.cluster)
    .sort((a, b) => getNodeId(a) - getNodeId(b));
  return listCmanMembers(world, machine).some(({ name }) => name === master?.name) ? local.quorumd.votes : undefined;
}

/** Counts the votes. Quorum requires a majority of the expected votes, or just one with two_node. */
export function getCmanQuorum(world: SimulatedWorld, machine: SimulatedMachine): QuorumStatus {
  const local = getCmanState(machine);
  if (!local) return { votes: 0, needed: 1, quorate: false };
  const members = listCmanMembers(world, machine).map((member) => getCmanState(member)?.node);
  const nodeVotes = local.nodes.reduce((sum, node) => sum + (members.includes(node.name) ? node.votes : 0), 0);
  const votes = nodeVotes + (getQuorumDiskVotes(world, machine) ?? 0);
  const needed = local.twoNode ? 1 : Math.floor(local.expectedVotes / 2) + 1;
  return { votes, needed, quorate: votes >= needed };
}

/** Whether this node's fence domain is waiting for a fencing. */
export const hasPendingFencing = (world: SimulatedWorld, machine: SimulatedMachine): boolean =>
  listCmanMembers(world, machine).some((member) => getCmanState(member)?.victims?.length);

import { sha256 } from './checksums.ts';
import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { getBootStage, listRunningGuests } from './guests.ts';
import { listIpAddresses } from './network-programs.ts';
import type { CorosyncState, DaemonStartResult } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

export const corosyncConfPath = '/etc/corosync/corosync.conf';

/** Starts corosync 3.1. Requires corosync.conf, an authkey and a nodelist entry with a local address. */
export function startCorosync(_world: SimulatedWorld, machine: SimulatedMachine): DaemonStartResult {
  const text = machine.tree.readText(corosyncConfPath);
  if (text === undefined) return { is: 'skipped', why: `ConditionPathExists=${corosyncConfPath}` };
  const key = machine.tree.read('/etc/corosync/authkey');
  const conf = parseCorosyncConf(text);
  const failWith = (line: string): DaemonStartResult => ({
    is: 'failed',
    lines: [line, '[MAIN  ] Corosync Cluster Engine exiting with status 8 at main.c:1445.'],
  });
  if (!key) return failWith('[MAIN  ] Could not open /etc/corosync/authkey: No such file or directory');
  if (key.length < 128)
    return failWith(`[MAIN  ] Could only read ${key.length * 8} bits of 1024 minimum bits from /etc/corosync/authkey.`);
  const localNode = conf.nodes.find(({ address }) => listIpAddresses(machine).includes(address));
  if (!localNode) return failWith('[MAIN  ] parse error in config: No valid name found for local host');
  const problem = findVotequorumError(text);
  if (problem !== undefined)
    return {
      is: 'failed',
      lines: [
        `[SERV  ] Service engine 'corosync_quorum' failed to load for reason 'configuration error: ${problem}'`,
        '[MAIN  ] Corosync Cluster Engine exiting with status 20 at service.c:356.',
      ],
    };
  return { is: 'running', ring: { ...conf, id: localNode.id, key: sha256(key), seenAll: false } };
}

const readSetting = (block: string, key: string) => new RegExp(`^\\s*${key}:\\s*(\\S+)`, 'm').exec(block)?.[1];

/** Returns the reason why votequorum would refuse these settings (votequorum_readconfig in exec/votequorum.c). */
export function findVotequorumError(text: string): string | undefined {
  const isSet = (key: string) => readSetting(text, key) === '1';
  const hasDevice = /^\s*device\s*\{/m.test(text);
  if (hasDevice && isSet('two_node')) return 'two_node and quorum device cannot be configured at the same time!';
  const { autoTieBreaker } = parseCorosyncConf(text);
  if (isSet('auto_tie_breaker') && !autoTieBreaker && isSet('last_man_standing'))
    return 'auto_tie_breaker & last_man_standing not available in odd sized cluster';
  const conflict = isSet('last_man_standing') ? 'last_man_standing' : autoTieBreaker && 'auto_tie_breaker';
  return hasDevice && conflict ? `quorum.device is not compatible with ${conflict}` : undefined;
}

/** Parses the corosync.conf(5) settings that affect membership and quorum. */
export function parseCorosyncConf(text: string): Omit<CorosyncState, 'key' | 'id' | 'seenAll'> {
  const nodes = [...text.matchAll(/^\s*node\s*\{([^}]*)\}/gm)].map(([, block = '']) => ({
    id: Number(readSetting(block, 'nodeid')),
    name: readSetting(block, 'name') ?? '',
    address: readSetting(block, 'ring0_addr') ?? '',
  }));
  const twoNode = readSetting(text, 'two_node') === '1';
  const waitForAll = (readSetting(text, 'wait_for_all') ?? (twoNode ? '1' : '0')) === '1';
  // With an odd number of votes, corosync switches the tie-breaker off unless wait_for_all is set.
  const autoTieBreaker = readSetting(text, 'auto_tie_breaker') === '1' && (nodes.length % 2 === 0 || waitForAll);
  return { cluster: readSetting(text, 'cluster_name') ?? '', twoNode, autoTieBreaker, waitForAll, nodes };
}

/** Returns the state of this machine's corosync, if it is running. */
export function getCorosyncState({ state }: SimulatedMachine): CorosyncState | undefined {
  const service = state.services.corosync;
  return service?.active === 'active' ? service.ring : undefined;
}

const getStartTime = ({ state }: SimulatedMachine) => state.services.corosync?.since ?? 0;

/**
 * Lists the cluster members, including this machine: running nodelist entries with the same cluster name and key.
 */
export function listCorosyncMembers(world: SimulatedWorld, machine: SimulatedMachine): readonly SimulatedMachine[] {
  const ring = getCorosyncState(machine);
  if (!ring) return [];
  const addresses = new Set(ring.nodes.map(({ address }) => address));
  return listRunningGuests(world)
    .filter((other) => {
      const otherRing = getCorosyncState(other);
      const known = listIpAddresses(other).some((address) => addresses.has(address));
      const joined =
        other.name === machine.name || world.bootTimesSince(Math.max(getStartTime(other), getStartTime(machine))) > 0.4;
      const up = other.running && getBootStage(world, other.running) !== 'kernel';
      return up && known && joined && otherRing?.cluster === ring.cluster && otherRing.key === ring.key;
    })
    .sort((a, b) => (getCorosyncState(a)?.id ?? 0) - (getCorosyncState(b)?.id ?? 0));
}

/**
 * With two_node, one node is enough. With auto_tie_breaker, half of the nodes keep quorum if they include the lowest
 * node ID. With wait_for_all, all nodes must first have been up at the same time.
 */
export function hasCorosyncQuorum(world: SimulatedWorld, machine: SimulatedMachine): boolean {
  const ring = getCorosyncState(machine);
  if (!ring) return false;
  const members = listCorosyncMembers(world, machine);
  const lowestId = Math.min(...ring.nodes.map(({ id }) => id));
  const winsTie =
    ring.autoTieBreaker && ring.seenAll && members.some((member) => getCorosyncState(member)?.id === lowestId);
  const half = ring.nodes.length / 2;
  const hasEnoughVotes = members.length > half || (members.length === half && (ring.twoNode || winsTie));
  return hasEnoughVotes && (!ring.waitForAll || ring.seenAll || members.length === ring.nodes.length);
}

/** Sets `seenAll` on every node whose entire cluster is running. */
export function updateWaitForAll(world: SimulatedWorld): void {
  for (const guest of listRunningGuests(world)) {
    const ring = getCorosyncState(guest);
    const peers = listRunningGuests(world).filter(
      (other) => getCorosyncState(other)?.key === ring?.key && getCorosyncState(other)?.cluster === ring?.cluster,
    );
    if (ring && peers.length === ring.nodes.length) ring.seenAll = true;
  }
}

/** corosync-quorumtool(8) -s. Exits with 2 without quorum (taken from its source, not measured). */
export const corosyncQuorumtool: ProgramHandler = ({ world, machine, args }) => {
  getopt(args, ['-s']);
  const ring = getCorosyncState(machine);
  if (!ring) return fail(1, 'Cannot initialize CMAP service');
  const members = listCorosyncMembers(world, machine);
  const quorate = hasCorosyncQuorum(world, machine);
  const expected = ring.nodes.length;
  const flags = [
    ...(ring.twoNode ? ['2Node'] : []),
    ...(quorate ? ['Quorate'] : []),
    ...(ring.waitForAll ? ['WaitForAll'] : []),
  ];
  const rows = members.map((member) => {
    const { id = 0, nodes = [] } = getCorosyncState(member) ?? {};
    const name = nodes.find((node) => node.id === id)?.name ?? '';
    return `${String(id).padStart(10)} ${'1'.padStart(10)} ${name}${member.name === machine.name ? ' (local)' : ''}`;
  });
  const stdout = `Quorum information
------------------
Date:             ${new Date(world.state.clock * 1000).toUTCString()}
Quorum provider:  corosync_votequorum
Nodes:            ${members.length}
Node ID:          ${ring.id}
Ring ID:          1.${members.length * 4 + 5}
Quorate:          ${quorate ? 'Yes' : 'No'}

Votequorum information
----------------------
Expected votes:   ${expected}
Highest expected: ${expected}
Total votes:      ${members.length}
Quorum:           ${ring.twoNode ? 1 : Math.floor(expected / 2) + 1} ${quorate ? '' : 'Activity blocked'} 
Flags:            ${flags.join(' ')} 

Membership information
----------------------
    Nodeid      Votes Name
${rows.join('\n')}
`;
  return quorate ? succeed(stdout) : { code: 2, stdout };
};

import { fail, type ProgramHandler, succeed } from '../call.ts';
import { readClusterConf } from './cman-conf.ts';
import { getCmanState, listCmanMembers, getCmanQuorum, hasPendingFencing } from './cman.ts';
import { listRunningGuests } from '../guests.ts';
import { sendFenceRequest } from '../fence-requests.ts';
import { sha256 } from '../checksums.ts';
import type { RunningDomain } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { formatSyslogTime } from '../journal.ts';
import { readRedHatHostname, readRhelMajorVersion } from './release.ts';

const keyPath = '/etc/cluster/fence_xvm.key';

/** Returns how long fenced waits for other nodes once quorate: post_join_delay, scaled up for slow boots. */
const getPostJoinDelayMs = (world: SimulatedWorld, postJoinDelay: number) =>
  postJoinDelay * Math.max(1000, (4 / 3) * (world.options.bootTime ?? 400));

/** Logs a message from fenced to /var/log/messages. */
function syslog(world: SimulatedWorld, { tree }: SimulatedMachine, text: string): void {
  if (world.isWritable)
    tree.append(
      '/var/log/messages',
      `${formatSyslogTime(world.state.clock)} ${readRedHatHostname(tree)} fenced[2107]: ${text}\n`,
    );
}

/**
 * Has a quorate node fence the nodes that did not join within post_join_delay. The simulator only notices this at
 * the next command, so the operation is backdated to when it was due.
 */
export function runStartupFencing(world: SimulatedWorld): void {
  if (!Object.values(world.state.running).some(({ services }) => services.cman)) return;
  for (const machine of listRunningGuests(world)) {
    retryPendingFencing(world, machine);
    const cman = getCmanState(machine);
    const since = machine.state.services.cman?.since ?? 0;
    if (!cman?.fenceDomain || cman.postJoinDelay < 0 || !getCmanQuorum(world, machine).quorate) continue;
    const members = listCmanMembers(world, machine);
    const due = since + getPostJoinDelayMs(world, cman.postJoinDelay);
    cman.settled = [...new Set([...cman.settled, ...members.flatMap((member) => getCmanState(member)?.node ?? [])])];
    // Only the member with the lowest ID fences.
    if (members[0]?.name !== machine.name || Date.now() < due) continue;
    const victims = cman.nodes.filter(({ name }) => !cman.settled.includes(name));
    cman.settled = [...cman.settled, ...victims.map(({ name }) => name)];
    for (const { name, domain } of victims) {
      syslog(world, machine, `${name} not a cluster member after ${cman.postJoinDelay} sec post_join_delay`);
      syslog(world, machine, `fencing node "${name}"`);
      syslog(world, machine, `fence "${name}" ${fenceCmanNode(world, machine, domain, due) ? 'success' : 'failed'}`);
    }
  }
}

/** Sends a request like fence_xvm, with the options from cluster.conf. Returns undefined if nothing responds. */
function runFenceAgent(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  request: { readonly operation: string; readonly domain: string; readonly at?: number },
) {
  const conf = readClusterConf(machine.tree);
  const { key_file = keyPath, multicast_address = '225.0.0.12' } = typeof conf === 'object' ? conf.xvm : {};
  const key = machine.tree.read(key_file)?.subarray(0, 4096);
  return (
    key && sendFenceRequest(world, machine, { ...request, address: multicast_address, port: 1229, key: sha256(key) })
  );
}

/** Fences a domain like `fence_xvm -o reboot`. Returns whether it succeeded. */
export function fenceCmanNode(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  domain: string | undefined,
  at?: number,
): boolean {
  return domain !== undefined && runFenceAgent(world, machine, { operation: 'reboot', domain, at })?.code === 0;
}

const canReachFenceDaemon = (world: SimulatedWorld, machine: SimulatedMachine) =>
  runFenceAgent(world, machine, { operation: 'null', domain: machine.name }) !== undefined;

/** fenced retries a fencing until it succeeds or the node rejoins. */
function retryPendingFencing(world: SimulatedWorld, machine: SimulatedMachine): void {
  const cman = getCmanState(machine);
  if (!cman?.victims?.length) return;
  const names = listCmanMembers(world, machine).map((member) => getCmanState(member)?.node);
  cman.victims = canReachFenceDaemon(world, machine) ? [] : cman.victims.filter((name) => !names.includes(name));
}

/** `group_tool ls`, with only the fence domain. */
export const groupTool: ProgramHandler = ({ world, machine }) => {
  if (!getCmanState(machine)) return fail(1, 'Unable to connect to groupd.  Is it running?');
  const isPending = hasPendingFencing(world, machine);
  const ids = listCmanMembers(world, machine).map((member) => {
    const cman = getCmanState(member);
    return cman?.nodes.find(({ name }) => name === cman.node)?.id;
  });
  if (readRhelMajorVersion(machine.tree) === 6)
    return succeed(
      `fence domain\nmember count  ${ids.length}\nvictim count  ${isPending ? 1 : 0}\n` +
        `wait state    ${isPending ? 'fencing' : 'none'}\nmembers       ${ids.join(' ')} \n`,
    );
  const state = isPending ? 'FAIL_START_WAIT' : 'none        ';
  return succeed(
    'type             level name     id       state       \n' +
      `fence            0     default  00010001 ${state}\n[${ids.join(' ')}]\n`,
  );
};

/**
 * Logs on a quorate survivor that a node lost power without leaving the cluster.
 * @returns the survivor, if there is one
 */
export function logLostNode(world: SimulatedWorld, lost: RunningDomain): SimulatedMachine | undefined {
  const lostCman = lost.services.cman?.cman;
  if (!lostCman) return undefined;
  for (const machine of listRunningGuests(world)) {
    const cman = getCmanState(machine);
    if (cman?.cluster !== lostCman.cluster || !cman.fenceDomain || !getCmanQuorum(world, machine).quorate) continue;
    syslog(world, machine, `fencing node "${lostCman.node}"`);
    if (!canReachFenceDaemon(world, machine)) cman.victims = [...(cman.victims ?? []), lostCman.node];
    return machine;
  }
  return undefined;
}

/**
 * Fences a node that is powered on but unresponsive, e.g. paused. A real cluster waits for the token timeout first.
 */
export function fenceUnresponsiveNode(world: SimulatedWorld, lost: RunningDomain): void {
  const lostCman = lost.services.cman?.cman;
  const survivor = logLostNode(world, lost);
  if (lostCman && survivor)
    fenceCmanNode(world, survivor, lostCman.nodes.find(({ name }) => name === lostCman.node)?.domain);
}

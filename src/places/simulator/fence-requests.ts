import { sha256 } from './checksums.ts';
import { listGuestNics } from './guests.ts';
import { appendJournalEntry } from './journal.ts';
import { fenceGuest } from './fence.ts';
import { listFenceableDomains } from './libvirt.ts';
import { listIpAddresses } from './network-programs.ts';
import { handleXvmdRequest } from './red-hat/xvmd-requests.ts';
import { appendXvmdLog } from './red-hat/xvmd.ts';
import type { FenceListenerConfig, ServiceState } from './state.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** The wire code of each operation (fence-agents 4.12, agents/virt/include/xvm.h). */
export const fenceOperationCodes: Readonly<Record<string, number>> = {
  null: 0,
  off: 1,
  reboot: 2,
  status: 3,
  on: 4,
  monitor: 5,
  list: 6,
};

interface FenceRequest {
  readonly address: string;
  readonly port: number;
  /** Digest of the signing key; undefined for an unsigned request. */
  readonly key: string | undefined;
  readonly operation: string;
  readonly domain: string;
  /** When the request is sent (wall-clock time in ms). Default: now. */
  readonly at?: number;
}

interface FenceResponse {
  readonly lines: readonly string[];
  readonly code: number;
}

/**
 * Sends a request to the fence daemon on dom0. The daemon's log matches -d2 output from a real dom0.
 * @returns the client's output and exit code, or undefined if there is no response
 */
export function sendFenceRequest(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  fenceRequest: FenceRequest,
): FenceResponse | undefined {
  const { key, operation, domain } = fenceRequest;
  const receiver = findReceiver(world, machine, fenceRequest);
  if (!receiver?.service.listener) return undefined;
  const { unit, service } = receiver;
  const listener = service.listener as FenceListenerConfig;
  // Reads do not save the state, so they log nothing.
  const log = (text: string) => {
    if (!world.isWritable) return;
    if (service.xvmd) appendXvmdLog(world, service, `${text}\n`);
    else if (listener.verbose) appendJournalEntry(world, 'dom0', unit, `stdbuf[${service.pid}]`, text);
  };
  if (listener.key !== key) {
    const lines =
      key === undefined
        ? ['Hash type not strong enough (0 < 2)']
        : formatKeyMismatch(key, listener.key ?? '', world.state.lastEntry);
    for (const line of lines) log(line);
    return undefined;
  }
  if (service.xvmd) return handleXvmdRequest(world, service, fenceRequest);
  const line = `Request ${fenceOperationCodes[operation]} seqno ${world.state.lastEntry * 37 + 4117}`;
  const from = machine.name === 'dom0' ? '127.0.0.1' : (listIpAddresses(machine)[0] ?? '');
  log(`${line} domain ${domain}`);
  log('Plain TCP request');
  log(`${line} src ${from} target ${domain}`);
  const isAllowed = (...identifiers: readonly string[]) => canFence(listener, from, identifiers);
  const isRunning = (name: string) => world.state.running[name] !== undefined;
  const domains =
    listener.guests?.map((guest) => ({ ...guest, running: isRunning(guest.name) })) ?? listFenceableDomains(world);
  return executeRequest(world, { operation, target: domain, isAllowed, domains }, log);
}

/** Finds the running daemon that is listening where the machine's packets arrive. */
function findReceiver(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  { address, port }: FenceRequest,
): { unit: string; service: ServiceState } | undefined {
  const found = Object.entries(world.dom0.state.services).find(
    ([, { active, xvmd, listener: at }]) =>
      active === 'active' && (!xvmd || xvmd.ready) && at?.address === address && at.port === port,
  );
  const [unit, service] = found ?? [];
  const listener = service?.listener;
  if (!unit || !service || !listener) return undefined;
  // dom0 receives its own packets on every interface. A guest needs an address, and reaches only its own bridge.
  if (machine.name === 'dom0') return { unit, service };
  const nic = listGuestNics(machine).find((at) => at.address !== undefined);
  return nic && canReceiveFrom(world, listener.interface, nic.bridge) ? { unit, service } : undefined;
}

/**
 * Whether a daemon listening on `device` receives packets from `bridge`. Without -I, fence_xvmd listens on eth0,
 * the default route's interface, which xend's network-bridge connects to the bridge.
 */
function canReceiveFrom({ dom0: { tree } }: SimulatedWorld, device: string, bridge: string): boolean {
  if (device !== '' && device !== 'eth0') return device === bridge;
  return tree.has(`/sys/class/net/${bridge}/brif/vif0.0`);
}

/** Formats the log lines for a wrong key: the packet's hash under the sender's key and under the daemon's. */
const formatKeyMismatch = (senderKey: string, daemonKey: string, packet: number) => [
  'Hash mismatch:',
  ...[
    `PKT = ${sha256(Buffer.from(`${senderKey}${packet}`))}`,
    `EXP = ${sha256(Buffer.from(`${daemonKey}${packet}`))}`,
  ].map((line) => line + '0'.repeat(64)),
  'Key mismatch; dropping packet',
];

/** Whether groups{} lets an address fence a domain. The client must name the domain exactly as groups{} does. */
const canFence = ({ groups }: FenceListenerConfig, from: string, domain: readonly string[]): boolean =>
  !groups ||
  groups.some(({ ips, domains }) => ips.includes(from) && domain.some((identifier) => domains.includes(identifier)));

interface RequestContext {
  readonly operation: string;
  readonly target: string;
  /** The domains known to the daemon. */
  readonly domains: ReturnType<typeof listFenceableDomains>;
  /** Whether the client may fence the domain under any of these identifiers. */
  readonly isAllowed: (...identifiers: readonly string[]) => boolean;
}

/** Executes a request as fence_virtd and lab's built-in fence daemon do. */
function executeRequest(
  world: SimulatedWorld,
  { operation, target, isAllowed, domains }: RequestContext,
  log: (text: string) => void,
): FenceResponse {
  if (operation === 'monitor') return { lines: [], code: 0 };
  const found = domains.find(({ name, uuid }) => name === target || uuid === target);
  const failed = { lines: ['Operation failed'], code: 1 };
  if (operation === 'list') {
    log('Sending terminator packet');
    return {
      // A client sees only the domains that it may fence, by name or UUID (measured).
      lines: domains
        .filter(({ name, uuid }) => isAllowed(name, uuid))
        .map(({ name, uuid, running }) => `${name.padEnd(32)} ${uuid} ${running ? 'on' : 'off'}`),
      code: 0,
    };
  }
  if (operation === 'null') {
    log('NULL operation: returning failure');
    return failed;
  }
  if (!isAllowed(target)) return { lines: ['Permission denied'], code: 3 };
  // fence_virtd reports an unknown domain as off.
  if (operation === 'status')
    return found?.running ? { lines: ['Status: ON'], code: 0 } : { lines: ['Status: OFF'], code: 2 };
  if (!found) return failed;
  return fenceGuest(world, found.name, operation) ? { lines: [], code: 0 } : failed;
}

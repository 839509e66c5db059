import { getDrivers } from '../../drivers/index.ts';
import { buildGuestSshArgs } from '../../drivers/guest-login.ts';
import { type Guest, getGuestByName, type Lab, libvirtUri } from '../../config/lab.ts';
import { listGuestNics } from '../../config/networks.ts';
import { listGuestDataDisks } from '../../config/nodes.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { invalidInput } from '../../model/errors.ts';
import type { Argv, HostName } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import type { ClusterAdminScripts, ResourceInstance } from '../clusters/cluster-tools.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import waitForDroppedPacketScript from './wait-for-dropped-packet.sh';
import type { ExpectedReaction } from '../history/fault-history.ts';

/**
 * A failure that can be injected on purpose. The descriptive fields appear in the output and help of `lab fault`
 * and in docs/reference/faults.md.
 */
export interface Fault {
  /**
   * The positional arguments, in Commander syntax: `<guest> <time>`. With `<resource>`, the request includes an
   * `instance`.
   */
  readonly usage: string;
  /** Additional option flags and their descriptions. */
  readonly options?: Readonly<Record<string, string>>;
  readonly description: string;
  /** What the user should observe after the injection. */
  readonly expectedEffect: string;
  /** The prerequisites on the host or guest. */
  readonly requires?: string;
  /** Whether the fault acts on the guest's kernel, disk or virtual CPUs and therefore needs a VM. */
  readonly requiresVm?: true;
  /** Whether the fault lasts until `lab up` repairs the damage. Only such a fault has no `clear` command. */
  readonly isPermanent?: true;
  /** Whether `buildCommands` uses `FaultRequest.ports`. */
  readonly needsPorts?: true;
  /** Set if the second argument lists the guests to separate the target from, and defaults to all others. */
  readonly takesPeers?: true;
  /** Whether the cluster must recover by stopping and starting resources, without fencing. */
  readonly recoversWithoutFencing?: true;
  /** Whether the fault makes a resource fail, which the cluster must repair without fencing. */
  readonly breaksResource?: true;
  /**
   * How many leading arguments are part of the fault's ID (default: 1). Reusing an ID replaces the active fault.
   */
  readonly idArgCount?: number;
  /** Whether the guest loses power or freezes. */
  readonly halts?: true;
  /** Whether the cluster stack is unaffected, so that only a monitor operation can detect the fault. */
  readonly sparesCluster?: true;
  /** What must happen to the affected resources. Defaults to `may-move`. */
  readonly reaction?: ExpectedReaction;
  /**
   * The arguments that `lab fault random` passes after the guest or resource. Undefined if the fault is never
   * picked at random.
   */
  readonly randomArgs?: readonly string[];
  /** @throws InvalidInputError */
  buildCommands(request: FaultRequest): FaultCommands;
}

/** The arguments, options and resolved target of one fault injection. */
export interface FaultRequest {
  readonly lab: Lab;
  /** The fault name followed by the first guest's name: `cut-molly`. */
  readonly id: string;
  /** The arguments, for example `molly` and `200ms`. */
  readonly args: readonly string[];
  readonly options: Readonly<Record<string, string | true | undefined>>;
  /** Where the resource is running, if the fault targets a resource. */
  readonly instance?: ResourceInstance;
  /** Each guest's bridge ports, in network order. Only set for a fault with `needsPorts`. */
  readonly ports?: ReadonlyMap<string, readonly string[]>;
}

export const isResourceFault = ({ usage }: Fault): boolean => usage.startsWith('<resource>');

/** Returns the targeted resource instance. Only valid for a resource fault. */
export const getTargetInstance = ({ instance }: FaultRequest): ResourceInstance =>
  assertDefined(instance, 'the resource instance');

/**
 * Returns the guest named by the first argument, or the guest that is running the targeted resource.
 * @throws InvalidInputError
 */
export const getTargetGuest = ({ lab, args, instance }: FaultRequest): Guest =>
  getGuestByName(lab, instance?.guest ?? args[0]);

/**
 * Returns the cluster stack's implementation of an administrative operation.
 * @throws InvalidInputError if the stack does not support it or the guest is not a cluster node
 */
export function getAdminOperation<Key extends keyof ClusterAdminScripts>(request: FaultRequest, key: Key) {
  const { service } = getDrivers(request.lab).cluster;
  const { administration } = getClusterTestAdapter(request.lab);
  if (!administration)
    throw invalidFaultInput(
      `this fault requires Pacemaker, but the lab's cluster stack is "${request.lab.cluster.stack}"`,
    );
  const operation = administration[key];
  if (operation === undefined) {
    const message = `this fault requires Pacemaker, but ${service?.name ?? 'the service'} runs as plain systemd units`;
    throw invalidInput('lab fault', message, 'to stop the units on one guest, run: lab fault stop-cluster GUEST');
  }
  const { name, cluster } = getTargetGuest(request);
  if (!cluster) throw invalidFaultInput(`${name} is not a cluster node`);
  return operation;
}

/** The commands that inject and clear a fault. */
export interface FaultCommands {
  /** The hosts on which the commands run. */
  readonly on: readonly HostName[];
  readonly inject: Argv;
  /** Runs for the duration of the fault. */
  readonly whileActive?: Argv;
  /**
   * Clears the fault. Runs exactly once, even if the guest has rebooted since the injection. If the guest is off,
   * the command fails and is not retried, so a reboot must also clear any fault inside the guest.
   * Omitted for a permanent fault.
   */
  readonly clear?: Argv;
  /**
   * Runs on a host after `inject` and fails if the fault had no effect, in which case `otherwise` is reported.
   * Omitted if `inject` itself would fail.
   */
  readonly effectCheck?: { readonly on: HostName; readonly argv: Argv; readonly otherwise: string };
}

const invalidFaultInput = (message: string) => invalidInput('lab fault', message);

/**
 * Returns an argument after checking that it is safe to embed in a command.
 * @param expected - for the error message, for example `a duration such as 200ms`
 * @throws InvalidInputError
 */
export function parseFaultArgument(argument: string | true | undefined, pattern: RegExp, expected: string): string {
  if (typeof argument === 'string' && pattern.test(argument)) return argument;
  throw invalidFaultInput(`invalid argument "${String(argument)}"; specify ${expected}`);
}

/**
 * Returns the process name that follows the guest argument, truncated to the kernel's 15-character limit.
 * @throws InvalidInputError
 */
export const parseProcessNameArgument = ({ args }: FaultRequest): string =>
  parseFaultArgument(args[1], /^\w[\w.-]*$/, 'a process name').slice(0, 15);

/**
 * Builds fault commands that run sh(1) scripts in the target guest. The SSH connection originates on the host, so
 * the fault can be cleared even after lab has exited.
 */
export function buildGuestFaultCommands(
  request: FaultRequest,
  inject: string,
  clear?: string,
  effectCheck?: readonly [script: string, otherwise: string],
): FaultCommands {
  const { lab } = request;
  const guest = getTargetGuest(request);
  const options = buildGuestSshArgs(lab, { BatchMode: 'yes', ConnectTimeout: '60', ServerAliveInterval: '15' });
  const ssh = (script: string): Argv => ['ssh', '-F', '/dev/null', ...options, `root@${guest.address}`, script];
  return {
    on: [guest.host],
    inject: ssh(inject),
    clear: clear === undefined ? undefined : ssh(clear),
    effectCheck: effectCheck && { on: guest.host, argv: ssh(effectCheck[0]), otherwise: effectCheck[1] },
  };
}

/** Builds fault commands that change the state of the target guest's domain, such as `pause` and `resume`. */
export function buildDomainFaultCommands(
  request: FaultRequest,
  inject: 'pause' | 'destroy',
  clear: 'resume' | 'start',
): FaultCommands {
  const guest = getTargetGuest(request);
  const { argv } = getDrivers(request.lab).hypervisor;
  return { on: [guest.host], inject: argv(inject, guest), clear: argv(clear, guest) };
}

/** Returns a virsh(1) command line for the target guest. */
export const targetGuestVirshArgv = (request: FaultRequest, command: string, ...args: readonly string[]): Argv => [
  'virsh',
  '-c',
  libvirtUri,
  command,
  getTargetGuest(request).name,
  ...args,
];

/**
 * Renders the guests' MAC addresses as an nft(8) set.
 * @param network - restricts the set to NICs on this network
 * @throws InvalidInputError
 */
export function renderNftMacSet(lab: Lab, guests: readonly Guest[], network?: string | true): string {
  const names = lab.networks.map(({ name }) => name);
  if (network !== undefined && !names.includes(String(network)))
    throw invalidFaultInput(`unknown network "${String(network)}"; available networks: ${names.join(', ')}`);
  const nics = guests.flatMap((guest) => listGuestNics(lab, guest));
  const chosen = nics.filter((nic) => network === undefined || nic.network.name === network);
  return `{ ${chosen.map(({ mac }) => mac).join(', ')} }`;
}

/**
 * Builds fault commands that drop every packet matching one of the nft(8) rules.
 * @param hook - `bridge forward` for traffic between guests, `inet input` for traffic to the host
 */
export function buildPacketDropCommands(
  { lab, id }: FaultRequest,
  hook: 'bridge forward' | 'inet input',
  rules: readonly string[],
): FaultCommands {
  const [family = '', chain = ''] = hook.split(' ');
  const table = `${family} lab-${lab.name}-${id}`;
  const drops = rules.map((rule) => `${rule} counter drop;`).join(' ');
  return {
    on: lab.hosts.map(({ name }) => name),
    // Priority -10 puts these rules ahead of the host's firewall, which usually has priority 0.
    inject: ['nft', `table ${table} { chain ${chain} { type filter hook ${chain} priority -10; ${drops} }; }`],
    clear: ['nft', `delete table ${table}`],
  };
}

/**
 * Extends the result of `buildPacketDropCommands` with a check that packets are really being dropped.
 * @param guest - any guest whose traffic is affected
 */
export function addDroppedPacketsCheck(
  { lab, id }: FaultRequest,
  guest: Guest,
  commands: FaultCommands,
): FaultCommands {
  const argv = sh(waitForDroppedPacketScript, 'bridge', `lab-${lab.name}-${id}`);
  return {
    ...commands,
    effectCheck: { on: guest.host, argv, otherwise: 'no packets have been dropped yet' },
  };
}

/**
 * Builds fault commands that drop packets between the target guest and its peers if they match an nft(8) condition.
 * @throws InvalidInputError
 */
export function buildGuestPacketDropCommands(request: FaultRequest, condition: string): FaultCommands {
  const guestMacs = renderNftMacSet(request.lab, [getTargetGuest(request)], request.options.network);
  const rules = ['saddr', 'daddr'].map((addressField) => `ether ${addressField} ${guestMacs} ${condition}`);
  return buildPacketDropCommands(request, 'bridge forward', rules);
}

/**
 * Returns a shell command that prints the fence daemon's PID.
 * @throws InvalidInputError if the lab uses a different fence device
 */
export function fenceDaemonPidScript(lab: Lab): string {
  const pid = getDrivers(lab).fencing.daemonPid?.(lab);
  if (pid !== undefined) return pid;
  const message = `this fault requires the "xvm" fence device, but the lab uses "${lab.fencing.device.join(', ')}"`;
  throw invalidInput(
    'lab fault',
    message,
    'to slow down an emulated fence device instead, run: lab fault device GUEST slow',
  );
}

/**
 * Builds fault commands that repeatedly suspend and resume a process on each host.
 * @param pidScript - a shell command that prints the PID
 */
export const buildProcessThrottleCommands = (
  on: readonly HostName[],
  pidScript: string,
  stopSeconds: number,
  runSeconds: number,
): FaultCommands => ({
  on,
  // `kill -0` only checks that the process exists.
  inject: ['sh', '-c', `kill -0 $(${pidScript})`],
  whileActive: [
    'sh',
    '-c',
    `pid=$(${pidScript}); while kill -STOP $pid && ` +
      `sleep ${stopSeconds} && kill -CONT $pid; do sleep ${runSeconds}; done`,
  ],
  clear: ['sh', '-c', `kill -CONT $(${pidScript})`],
});

/**
 * Returns the guest's device name, such as vdb, for the disk argument. Defaults to the root disk.
 * @throws InvalidInputError
 */
export function getTargetDiskDevice(request: FaultRequest): string {
  const { lab, args } = request;
  const name = args[1];
  if (name === undefined) return `${lab.firstHost.disks}a`;
  const disks = listGuestDataDisks(lab, getTargetGuest(request));
  const disk = disks.find((candidate) => candidate.name === name);
  if (disk) return disk.device;
  throw invalidFaultInput(
    `unknown disk "${name}"; available disks: ${disks.map((candidate) => candidate.name).join(', ')}`,
  );
}

/**
 * Builds fault commands that throttle the target disk.
 * @param limit - a `virsh blkdeviotune` option
 */
export function buildDiskThrottleCommands(request: FaultRequest, limit: string, value: number): FaultCommands {
  const set = (to: number) =>
    targetGuestVirshArgv(request, 'blkdeviotune', getTargetDiskDevice(request), '--live', limit, String(to));
  // 0 removes the limit.
  return { on: [getTargetGuest(request).host], inject: set(value), clear: set(0) };
}

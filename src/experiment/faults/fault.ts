import { buildGuestSshArgs } from '../../drivers/guest-login.ts';
import { type Guest, getGuestByName, type Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import type { Argv, HostName } from '../../model/host.ts';
import type { ResourceInstance } from '../clusters/cluster-tools.ts';
import type { ExpectedReaction } from '../history/fault-history.ts';
import type { Capabilities } from '../../labs/place.ts';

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
  readonly cutHostPower?: Capabilities['cutHostPower'];
}

export const isResourceFault = ({ usage }: Fault): boolean => usage.startsWith('<resource>');

/**
 * Returns the guest named by the first argument, or the guest that is running the targeted resource.
 * @throws InvalidInputError
 */
export const getTargetGuest = ({ lab, args, instance }: FaultRequest): Guest =>
  getGuestByName(lab, instance?.guest ?? args[0]);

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

/**
 * Returns an argument after checking that it is safe to embed in a command.
 * @param expected - for the error message, for example `a duration such as 200ms`
 * @throws InvalidInputError
 */
export function parseFaultArgument(argument: string | true | undefined, pattern: RegExp, expected: string): string {
  if (typeof argument === 'string' && pattern.test(argument)) return argument;
  throw invalidInput('lab fault', `invalid argument "${String(argument)}"; specify ${expected}`);
}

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

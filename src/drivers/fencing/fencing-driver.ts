import type { Problem, DoctorCheck } from '../checks/check.ts';
import type { Change, CommandChange } from '../../model/change.ts';
import type { Argv, Host, HostName, CommandResult } from '../../model/host.ts';
import type { HostReaders, Verification } from '../../model/step.ts';
import type { FenceDaemonClaim } from '../../steps/claims.ts';
import type { ConfigError } from '../../config/config-errors.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import type { LabSpec } from '../../config/schema/index.ts';
import type { PackageSpec } from '../../steps/package-names.ts';
import type { RequiredProgram } from '../systems/system-driver.ts';
import type { FencingService } from './fencing-service.ts';
import { quoteArgv } from '../../model/quote.ts';
import { runToExit } from '../../util/run-or-throw.ts';
import { labCommand } from '../../model/hint.ts';

/** The program that the cluster runs on one guest to power off another. */
export interface FenceAgent {
  /** The agent's program name, as used in the cluster configuration: `fence_xvm`. */
  readonly name: string;
  /** The Debian packages that provide the agent, or the Red Hat packages when using cman. */
  readonly packages: readonly string[];
  /** The agent itself, and the programs that it calls. */
  readonly programs?: readonly RequiredProgram[];
  /** The maximum duration of a fencing operation on an emulated guest, in seconds. */
  readonly timeout: number;
  /** The typical time from losing a node to powering it off when the guests are containers, in seconds. */
  readonly typicalSeconds: number;
  /** The option that identifies the target in every request from a resource that fences a single guest. */
  readonly guestOption?: string;
  /** Whether an emulated guest needs more than Pacemaker's default 20 s to run the agent and get a response. */
  readonly slowStart?: true;
  /** Returns the options for fencing a guest, keyed by their names in the cluster configuration. */
  readonly options: (lab: Lab, guest: Guest) => FenceAgentOptions;
}

export type FenceAgentOptions = Readonly<Record<string, string | number | true>>;

/** A call to a fence agent. Options from lab.yaml belong in `input`, because other users can see arguments. */
export type FenceCommand = Pick<CommandChange, 'argv' | 'input'>;

/** Formats a fence agent call as a shell command. printf is a builtin, so the options stay out of `ps`. */
export const formatFenceCommand = ({ argv, input }: FenceCommand): string =>
  (input === undefined ? '' : `printf '%s\\n' ${quoteArgv(input.trimEnd().split('\n'))} | `) + quoteArgv(argv);

/** Two guests: `from` must be able to fence `at`. */
export interface FenceGuestPair {
  readonly from: Guest;
  readonly at: Guest;
}

export interface FencePathTestResult {
  /** Undefined if fencing works. */
  readonly cause: Problem | undefined;
  readonly transcript: readonly string[];
}

/** A fence daemon or device, which powers off a guest at another guest's request. */
export interface FencingDriver {
  /** The daemon or device name used in messages: `fence_virtd`, `ipmi`. */
  readonly name: string;
  /** A summary of the fencing mechanism, shown in the documentation for `fencing.device` in lab.yaml. */
  readonly message: string;
  /** Returns a shell command that prints the daemon's PID on a host. Omitted if there is no `fence_xvm` daemon. */
  readonly daemonPid?: (lab: Lab) => string;
  /** The values of `cluster.stack` that can use the agent. */
  readonly stacks: readonly string[];
  /**
   * Returns errors for lab.yaml settings that this device does not support.
   * @param hosts - the number of hosts in the lab
   */
  readonly rules?: (spec: LabSpec, hosts: number) => readonly ConfigError[];
  /** Whether the device needs `disks.quorum` even if the cluster has no tiebreaker. */
  readonly usesQuorumDisk?: true;
  /** Whether a fenced guest resets itself. It then keeps its domain ID, so only its boot ID reveals the reset. */
  readonly keepsDomain?: true;
  /** Returns the cluster's fence agents in fallback order. */
  agents(lab: Lab): readonly [FenceAgent, ...FenceAgent[]];
  /** The packages required on the host. */
  readonly packages: readonly PackageSpec[];
  /** Returns the host resources that the device needs exclusive use of. */
  claims(lab: Lab): readonly FenceDaemonClaim[];
  /** Returns the paths of the device's managed files on the host. */
  files(lab: Lab): readonly string[];
  /** Returns the systemd service that runs the device on a host. Omitted if there is no such service. */
  readonly service?: (lab: LabOnHost) => FencingService;
  /**
   * Creates a step that verifies that one guest can fence another through this service.
   * @param request - the command to run on the guest
   */
  readonly verifyPath?: (lab: LabOnHost, pair: FenceGuestPair, request: CommandChange) => Verification;
  /**
   * Tests whether one guest can fence another, without actually fencing it.
   * @param request - overrides the default request
   */
  readonly test: (
    lab: LabOnHost,
    on: (name: HostName) => Host,
    pair: FenceGuestPair,
    request?: FenceCommand,
  ) => Promise<FencePathTestResult>;
  /** Returns the `lab doctor` checks for the path from a guest to this device, in causal order. */
  readonly checks: (lab: LabOnHost & NodesOnlyLab) => readonly DoctorCheck[];
  /** Returns the command that a guest runs to set or query another guest's power state, bypassing the cluster. */
  request(lab: Lab, guest: Guest, operation: 'reboot' | 'off' | 'on' | 'status'): FenceCommand;
  /** Runs a command from `request` on a guest, waiting if the agent is busy with another request. */
  run(guest: Host, request: FenceCommand): Promise<CommandResult>;
  /** Whether `request` supports the `on` and `status` operations. */
  readonly powersOn?: true;
  /** The faults that `lab fault device` can inject into a guest's device. Omitted unless the device is emulated. */
  readonly misbehaviour?: {
    /** Fault descriptions, keyed by their command-line names. */
    readonly kinds: Readonly<Record<string, string>>;
    /** Returns the command that injects a fault, or clears it if `kind` is omitted. */
    readonly argv: (lab: Lab, guest: Guest, kind?: string) => Argv;
  };
  /** Plans stopping a device that is not a systemd service and removing any configuration that this lab wrote. */
  planRemoval?(readers: HostReaders, lab: Lab): Promise<readonly Change[]>;
}

/**
 * Applies lab.yaml settings to an agent: `fencing.agent` replaces its program, and `fencing.options` adds options.
 */
export function applyFenceAgentOverrides({ fencing }: Lab, defaultAgent: FenceAgent): FenceAgent {
  const userAgent = fencing.agent?.split('/').at(-1);
  return {
    ...defaultAgent,
    ...(userAgent !== undefined && { name: userAgent, programs: [], slowStart: true }),
    options: (lab, guest) => ({ ...defaultAgent.options(lab, guest), ...fencing.options }),
  };
}

/**
 * Creates the driver members that run an agent from the fence-agents package.
 * @param getDefaultAgent - returns the agent before lab.yaml overrides are applied
 */
export const createAgentDriverBase = (
  getDefaultAgent: (lab: Lab) => FenceAgent,
): Pick<FencingDriver, 'agents' | 'request' | 'run'> => ({
  agents: (lab) => [applyFenceAgentOverrides(lab, getDefaultAgent(lab))],
  request: (lab, guest, action) =>
    buildAgentCommand(applyFenceAgentOverrides(lab, getDefaultAgent(lab)), lab, guest, action),
  run: (guest, { argv, input }) => runToExit(guest, argv, { input, timeoutMs: 600_000 }),
});

/**
 * Builds an agent call as Pacemaker does, with a `NAME=VALUE` line on stdin for each option. `plug` identifies the
 * guest on the device (FenceAgentAPI).
 */
function buildAgentCommand({ name, options }: FenceAgent, lab: Lab, guest: Guest, action: string): FenceCommand {
  const allOptions: FenceAgentOptions = { ...options(lab, guest), action };
  const lines = Object.entries(allOptions).map(([option, value]) =>
    // A host map has the form GUEST:PLUG.
    option === 'pcmk_host_map' ? `plug=${String(value).split(':')[1] ?? ''}\n` : `${option}=${String(value)}\n`,
  );
  return { argv: [name], input: lines.join('') };
}

/**
 * Determines from a status request why one guest cannot fence another.
 * @param fault - the fault injected by `lab fault device`, if any
 * @returns undefined if the agent reports the target as on (FenceAgentAPI: exit code 0 is on, 2 is off)
 */
export function diagnoseFenceDevice(
  result: CommandResult,
  { from, at }: FenceGuestPair,
  fault?: string,
): Problem | undefined {
  const { argv, code, stdout, stderr } = result;
  const [agent] = argv;
  if (fault !== undefined)
    return {
      name: 'device-misbehaves',
      message: `the "${fault}" fault has been injected into ${at.name}'s fence device`,
      fix: { message: 'clear the faults', command: labCommand('fault', 'end') },
    };
  if (code === 0) return undefined;
  const fix = { message: 'check the fence agent and device, then retest fencing', command: labCommand('fence-test') };
  if (code === 2)
    return { name: 'device-lies', message: `${agent} reports ${at.name} as off, but the guest is running`, fix };
  const lines = `${stdout}\n${stderr}`.split('\n').filter((line) => line.trim() !== '' && !line.includes("use '-h'"));
  const lastLine = lines.at(-1) ?? `exit code ${code}`;
  if (code >= 126) return { name: 'agent-missing', message: `cannot run ${agent} on ${from.name}: ${lastLine}`, fix };
  return {
    name: 'device-fails',
    message: `${from.name} cannot query ${at.name}'s fence device: ${lastLine}`,
    fix,
  };
}

/**
 * Combines several fence devices into one driver. The cluster tries them in order, whereas direct requests from lab
 * always use the first. A fault is injected into the first device that supports it.
 */
export function combineFencingDrivers(drivers: readonly FencingDriver[]): FencingDriver {
  const [first] = drivers;
  if (!first) throw new Error('schema validation should have rejected a lab without a fence device');
  if (drivers.length === 1) return first;
  return {
    ...first,
    agents: (lab) => drivers.flatMap((driver) => driver.agents(lab)) as [FenceAgent, ...FenceAgent[]],
    packages: drivers.flatMap(({ packages }) => packages),
    claims: (lab) => drivers.flatMap((driver) => driver.claims(lab)),
    files: (lab) => drivers.flatMap((driver) => driver.files(lab)),
    checks: (lab) => drivers.flatMap((driver) => driver.checks(lab)),
    daemonPid: drivers.find(({ daemonPid }) => daemonPid)?.daemonPid,
    misbehaviour: drivers.find(({ misbehaviour }) => misbehaviour)?.misbehaviour,
    async test(lab, on, pair) {
      const results = [];
      for (const driver of drivers) results.push(await driver.test(lab, on, pair));
      return {
        cause: results.find(({ cause }) => cause)?.cause,
        transcript: results.flatMap(({ transcript }) => transcript),
      };
    },
  };
}

import { getDrivers, switchToVmsHint } from '../../drivers/index.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { readActiveFaults } from '../../steps/active-faults.ts';
import type { ResourceInstance } from '../clusters/cluster-tools.ts';
import { listActiveInstances } from '../clusters/instances.ts';
import { getFaultByName } from './all.ts';
import { buildTimedFaultCommands } from './commands.ts';
import { type FaultRequest, type Fault, isResourceFault } from './fault.ts';
import { invalidInput, CommandFailedError, LabError, readIfReachable, RefusedError } from '../../model/errors.ts';
import { runOrThrow, runToExit } from '../../util/run-or-throw.ts';
import { createUnmanagedError } from '../../steps/ownership.ts';
import { assertNoOtherExperiment } from '../../labs/lab-lock.ts';
import { assertLabOwnership } from '../../api/run-chapters.ts';
import { awaitWithProgress } from '../../labs/session.ts';
import { assertResourceExists, readQuorateView } from '../../api/wait.ts';
import { assertLabExists } from '../../labs/lab-not-found.ts';
import type { Lab } from '../../config/lab.ts';
import { type LabContext, assertRealGuests } from '../../labs/context.ts';
import { advise, labCommand, labUp } from '../../model/hint.ts';

export interface FaultOptions {
  /**
   * How long the fault lasts, in milliseconds. Defaults to 10 minutes. The host then clears the fault, even if this
   * process has exited.
   */
  readonly forMs?: number;
  /** Other `lab fault NAME` options: `oneWay: true` for `--one-way`, `network: 'ring'` for `--network ring`. */
  readonly [option: string]: string | number | boolean | undefined;
}

/** The result of injecting a fault. */
export interface InjectedFault {
  /** A description, such as `pause frederick, until 14:03:10`. */
  readonly message: string;
  /**
   * How the cluster should react. Undefined if the fault targets a guest outside the cluster, or without Pacemaker.
   */
  readonly expectedEffect?: string;
  /** What was observed instead, if the fault's effect could not be confirmed. */
  readonly noEffect?: string;
  /** Set along with `noEffect` if the effect could not be checked at all. */
  readonly isUnseen?: true;
}

/**
 * A fault could not be injected because its resource has no process. The fault's script signals this by exiting
 * with EX_NOINPUT (sysexits.h).
 */
export class NoProcessError extends LabError {}
const noInputExitCode = 66;

const defaultDurationMs = 600_000;

/**
 * Checks that the targeted domains belong to this lab, since faults address a domain by name only.
 * @throws UnmanagedObjectError if an unmanaged domain has the same name as a targeted guest
 */
async function assertDomainsManaged({ lab, hosts }: LabContext, args: readonly string[]): Promise<void> {
  if (lab.ownsHosts) return;
  const { readState, readOwner } = getDrivers(lab).hypervisor;
  const names = args.flatMap((word) => word.split(','));
  for (const guest of lab.guests.filter(({ name }) => names.includes(name))) {
    const host = hosts.host(guest.host);
    const [state, owner] = await Promise.all([readState(host, guest), readOwner(host, guest)]);
    if (state !== undefined && owner !== lab.name)
      throw createUnmanagedError(`domain ${guest.name}`, owner, [guest.name]);
  }
}

/** @throws RefusedError if the fault's target is a guest that is not running */
async function assertTargetRunning({ lab, hosts }: LabContext, [target]: readonly string[]): Promise<void> {
  const guest = lab.guests.find(({ name }) => name === target);
  if (!guest || isDomainAlive(await getDrivers(lab).hypervisor.readState(hosts.host(guest.host), guest))) return;
  throw new RefusedError(`${guest.name} is not running`, advise('to start it, run: ', labUp));
}

/** Converts an option value to its command-line form: a string, or true for a flag. */
function toCliValue(value: FaultOptions[string]): string | true | undefined {
  if (typeof value === 'number') return String(value);
  return value === false ? undefined : value;
}

/**
 * Injects the named fault.
 * @param args - the fault's positional arguments
 * @throws InvalidInputError, LockHeldError
 * @throws LabError if the injection fails
 */
export async function injectFault(
  context: LabContext,
  name: string,
  args: readonly string[],
  faultOptions: FaultOptions = {},
): Promise<InjectedFault> {
  const { lab } = context;
  const { forMs, ...others } = faultOptions;
  const fault = resolveFault(name, args, faultOptions);
  if (lab.firstHost.lacksSystemd && !fault.isPermanent)
    throw invalidInput(
      `lab fault ${name}`,
      `this fault requires systemd on ${lab.firstHost.name}, which clears it even if lab has exited`,
      'only the "panic" and "kill-process" faults work on this host',
    );
  await assertLabOwnership(context);
  await assertNoOtherExperiment(context);
  await assertDomainsManaged(context, args);
  const options = Object.fromEntries(Object.entries(others).map(([key, value]) => [key, toCliValue(value)]));
  // Unit names cannot contain commas, so the ID for molly,frederick includes only molly.
  const id = [name, ...args.slice(0, fault.idArgCount ?? 1)].join('-').replace(/,.*/, '').replace('@', '_');
  const instance = isResourceFault(fault) ? await readActiveInstance(context, args[0] ?? '') : undefined;
  if (fault.requiresVm && !lab.guestCapabilities.hasOwnKernel)
    throw invalidInput(
      `lab fault ${name}`,
      'this fault requires VMs, because containers have no kernel or disks of their own',
      switchToVmsHint,
    );
  if (isMissingKvm(lab, fault))
    throw invalidInput(
      `lab fault ${name}`,
      `this fault requires a KVM host, but the lab's hypervisor is "${lab.hypervisor}"`,
    );
  const ports = fault.needsPorts && (await readFaultBridgePorts(context));
  const injected = await runInjectionCommands(context, name, fault, { lab, id, args, options, instance, ports }, forMs);
  const isOutside = lab.guests.some((guest) => !guest.cluster && args.includes(guest.name));
  // A fault's `expectedEffect` describes how Pacemaker reacts.
  const { service, isMembershipOnly } = getDrivers(lab).cluster;
  return { ...injected, expectedEffect: isOutside || service || isMembershipOnly ? undefined : fault.expectedEffect };
}

/**
 * Injects an active resource fault again without clearing it first, which would erase the earlier failure.
 * @throws InvalidInputError, LabError
 */
export async function reinjectResourceFault(
  context: LabContext,
  name: string,
  args: readonly string[],
): Promise<Partial<InjectedFault>> {
  const { lab, hosts } = context;
  const instance = await readActiveInstance(context, args[0] ?? '');
  const { on, inject } = resolveFault(name, args, {}).buildCommands({ lab, id: name, args, options: {}, instance });
  for (const host of on) await runOrThrow(hosts.host(host), inject);
  return {};
}

/** Never even try virsh on a dom0: starting libvirtd stops all guests managed by xendomains. */
const isMissingKvm = (lab: Lab, { requires }: Fault) =>
  requires === 'a KVM host' && !getDrivers(lab).hypervisor.accelerator;

/** Returns the reason that `lab check` and `lab fault random` cannot use a fault in this lab, if any. */
export function findUnmetFaultRequirement(lab: Lab, fault: Fault): string | undefined {
  if (fault.requiresVm && !lab.guestCapabilities.hasOwnKernel) return 'requires VMs';
  if (isMissingKvm(lab, fault)) return 'requires a KVM host';
  // After a kernel panic, only fencing brings the guest back.
  const needsPacemaker =
    fault.requires === 'Pacemaker' || fault.randomArgs?.includes('corosync') || fault === getFaultByName('panic');
  return needsPacemaker && getDrivers(lab).cluster.service ? 'requires Pacemaker' : undefined;
}

/**
 * Returns the named fault after checking its arguments and options.
 * @throws InvalidInputError if the fault does not exist or does not accept them
 */
function resolveFault(name: string, args: readonly string[], options: object): Fault {
  const fault = getFaultByName(name);
  const parameters = fault.usage.split(' ').filter(Boolean);
  const required = parameters.filter((parameter) => parameter.startsWith('<'));
  if (args.length > parameters.length || args.length < required.length)
    throw invalidInput(
      `lab fault ${name}`,
      `wrong number of arguments; this fault takes ${fault.usage || 'no arguments'}`,
    );
  // Convert flags to option keys: `--one-way` becomes oneWay.
  const known = Object.keys(fault.options ?? {}).map((flags) =>
    flags.replace(/^--| .*/g, '').replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
  );
  const unknown = Object.keys(options).find((key) => key !== 'forMs' && !known.includes(key));
  if (unknown === undefined) return fault;
  throw invalidInput(
    `lab fault ${name}`,
    `unknown option "${unknown}"; available options: ${['forMs', ...known].join(', ')}`,
  );
}

/** Runs the commands that inject a fault, then checks that it took effect. */
async function runInjectionCommands(
  context: LabContext,
  name: string,
  fault: Fault,
  request: FaultRequest,
  forMs?: number,
) {
  const { hosts } = context;
  const { args, instance } = request;
  const faultCommands = fault.buildCommands({ ...request, cutHostPower: context.place.capabilities.cutHostPower });
  if (forMs !== undefined && fault.isPermanent)
    throw invalidInput('--for', `cannot be used with the "${name}" fault, which lasts until you run lab up`);
  // Otherwise, undoing the failed injection would boot the guest.
  if (fault.halts) await assertTargetRunning(context, args);
  const durationMs = forMs ?? defaultDurationMs;
  const until = faultCommands.clear ? `, until ${new Date(Date.now() + durationMs).toLocaleTimeString('en-GB')}` : '';
  const message = [name, ...args, ...(instance ? ['on', instance.guest] : [])].join(' ') + until;
  const commands = buildTimedFaultCommands(request, faultCommands, durationMs / 1000, message);
  try {
    for (const [host, argv] of commands.inject) await runOrThrow(hosts.host(host), argv);
    const { effectCheck } = faultCommands;
    const checkResult = effectCheck && (await runToExit(hosts.host(effectCheck.on), effectCheck.argv));
    if (!checkResult || checkResult.code === 0) return { message };
    // An effect check writes to stderr only if it could not be carried out.
    if (checkResult.stderr.trim() === '') return { message, noEffect: effectCheck.otherwise };
    return {
      message,
      noEffect: `cannot verify the fault's effect: ${checkResult.stderr.trim()}`,
      isUnseen: true as const,
    };
  } catch (error) {
    // The fault may already be active on some hosts. These commands fail on the others, so ignore their exit codes.
    for (const [host, argv] of commands.clear) await readIfReachable(() => hosts.host(host).run(argv));
    if (!(error instanceof CommandFailedError)) throw error;
    // 127: the simulator does not implement one of the fault's commands.
    if (error.code === 127) assertRealGuests(context, 'lab fault', `cannot inject the "${name}" fault`);
    if (!fault.halts) await assertTargetRunning(context, args);
    const reason = error.stderr.trim() || error.message;
    const ErrorClass = fault.breaksResource && error.code === noInputExitCode ? NoProcessError : LabError;
    throw new ErrorClass(
      `failed to inject the "${name}" fault on ${error.host}: ${reason}`,
      fault.requires && `this fault requires ${fault.requires}`,
    );
  }
}

/**
 * Reads each guest's bridge ports. Returns undefined for a multi-host lab, where every host receives the same rules
 * but port names are not unique across hosts.
 */
async function readFaultBridgePorts({ lab, hosts }: LabContext): Promise<FaultRequest['ports']> {
  return lab.hosts.length === 1 ? getDrivers(lab).hypervisor.readNics(hosts.host(lab.firstHost.name)) : undefined;
}

/**
 * Reads a resource's promoted instance or, failing that, a running one.
 * @throws InvalidInputError if there is no such resource
 * @throws LabError if it is not running
 */
async function readActiveInstance(context: LabContext, resource: string): Promise<ResourceInstance> {
  const view = await readQuorateView(context);
  assertResourceExists(view, resource);
  const [instance] = listActiveInstances(view, resource);
  if (instance) return instance;
  throw new LabError(
    `${resource} is not running on any guest`,
    advise('to wait for it to start, run: ', labCommand('wait', resource)),
  );
}

/**
 * Clears all active faults.
 * @returns their descriptions, one per fault and host
 * @throws CommandFailedError, LockHeldError
 */
export async function clearAllFaults(context: LabContext): Promise<readonly string[]> {
  await assertLabExists(context);
  await assertNoOtherExperiment(context);
  const active = await readActiveFaults(context);
  for (const { host, unit, message } of active)
    await awaitWithProgress(
      context.session,
      () => `clearing fault: ${message}`,
      runOrThrow(host, ['systemctl', 'stop', unit]),
    );
  return active.map(({ message }) => message);
}

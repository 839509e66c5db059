import { guestsReachableCheck, detectAddressConflict } from '../checks/addresses.ts';
import { formatFixHint } from '../checks/check.ts';
import { type Guest, type Lab, type LabOnHost, scopeLabToHost } from '../../config/lab.ts';
import { listGuestNics } from '../../config/networks.ts';
import { assertNoUnfinishedSave } from '../../facts/unfinished-save.ts';
import { command, wait } from '../../model/change.ts';
import { GuestHostKeyError, UnmanagedObjectError, readIfReachable, RestartRequiredError } from '../../model/errors.ts';
import type { Argv, HostReader } from '../../model/host.ts';
import type { HostReaders, WaitPolicy, Task } from '../../model/step.ts';
import { listNamesToAdopt, createUnmanagedError } from '../../steps/ownership.ts';
import { task } from '../../steps/task.ts';
import type { SystemDriver } from '../systems/system-driver.ts';
import {
  beingCreatedState,
  type HypervisorDriver,
  isDomainAlive,
  isDomainShutOff,
  isDomainStopped,
  savedToFileState,
} from './hypervisor-driver.ts';
import { advise, labCommand, labUp, verbatim, formatHint, labUpAdopting } from '../../model/hint.ts';

/** The domain operations that differ between toolstacks. */
export interface DomainOperations extends Pick<
  HypervisorDriver,
  'argv' | 'readState' | 'domainId' | 'readOwner' | 'freeMemory' | 'spareMemory' | 'bootReport'
> {
  /** @throws UnmanagedObjectError if another domain uses one of this lab's names, UUIDs or MAC addresses */
  assertNoConflicts(host: HostReader, lab: Lab): Promise<void>;
  /** Reads the addresses on the lab's bridge that the toolstack's DHCP server holds for a MAC address or name. */
  readonly readReservedAddresses?: (host: HostReader, lab: Lab) => Promise<ReadonlyMap<string, string>>;
  /**
   * Returns the command that shows why a guest failed to start. Omitted if the start command reports that itself.
   */
  readonly startLogArgv?: (guest: Guest) => Argv;
}

type OperationsWithState = DomainOperations & Pick<HypervisorDriver, 'isRunning'>;

/**
 * Creates the policy for waiting for a guest to boot. On timeout, it reports the `lab doctor` findings and whether
 * the host is short of memory, which libvirt does not mention.
 */
const createBootWaitPolicy = (
  tool: OperationsWithState,
  lab: LabOnHost,
  guest: Guest,
  system: SystemDriver,
): WaitPolicy => ({
  // Measured on the reference machine: 50 to 95 s without KVM.
  timeoutMs: 240_000,
  hint: advise(
    'watch the boot with ',
    labCommand('console', guest.name),
    ' or diagnose the problem with ',
    labCommand('doctor'),
    ', then rerun ',
    labUp,
  ),
  // Keep commands to a minimum here, because they take CPU time away from the boot.
  async state(readers) {
    const { code } = await readers.host.read(['ping', '-c', '1', '-W', '1', guest.address]);
    if (code !== 0) return `${guest.address} is not responding yet`;
    const state = await readGuestBootState(readers, system, guest);
    return state === undefined
      ? `${guest.address} responds to ping; waiting for SSH`
      : `logged in; boot state: ${state.message}`;
  },
  async diagnose(readers) {
    const [{ observed, cause }, consoleLog, free, spare = 0, startLog] = await Promise.all([
      guestsReachableCheck({ ...lab, guests: [guest] }, tool).run(readers),
      readers.host.read(['tail', '-n', '15', `${lab.host.consoles}/guest-${guest.name}.log`]),
      // The other diagnostics are useful even if the memory cannot be read.
      tool.freeMemory(readers.host).catch(() => Number.NaN),
      tool.spareMemory?.(readers.host).catch(() => Number.NaN),
      tool.startLogArgv && readers.host.read(tool.startLogArgv(guest)),
    ]);
    return [
      observed,
      // A fix that reruns chapters amounts to `lab up`, which the hint already suggests.
      ...(cause && !cause.fix.chapters ? [`${cause.message}; ${formatHint(formatFixHint(cause.fix))}`] : []),
      ...(free + spare < guest.memoryMiB
        ? [`${lab.host.name} has ${free} MiB of free memory; ${guest.name} needs ${guest.memoryMiB} MiB`]
        : []),
      ...(startLog?.code === 0 ? ['last lines of the startup log:', ...startLog.stdout.trimEnd().split('\n')] : []),
      ...(consoleLog.stdout.trim() !== ''
        ? ['last lines of console output:', ...consoleLog.stdout.trimEnd().split('\n')]
        : []),
    ];
  },
});

/** Starts a guest from any domain state and waits for it to boot. */
function ensureDomainBooted(
  tool: OperationsWithState,
  ...[lab, guest, system, startCommand]: Parameters<HypervisorDriver['boot']>
): Task {
  const { argv, readState } = tool;
  const { name, host: on } = guest;
  const waitPolicy = createBootWaitPolicy(tool, scopeLabToHost(lab, on), guest, system);
  return task({ title: `Boot ${name}`, provides: name, purpose: 'boot', waitPolicy }, async (readers) => {
    const state = await readState(readers.host, guest);
    const start = { ...startCommand, starts: name };
    if (state === savedToFileState || state === 'paused') await assertNoUnfinishedSave(readers.host, lab);
    if (state === savedToFileState)
      throw new UnmanagedObjectError(
        `${name} is off because its state was saved to a file (virsh save)`,
        advise(
          'to resume it, run: ',
          verbatim('virsh restore FILE'),
          '; to boot it without the saved state, run: ',
          verbatim(start.argv.join(' ')),
        ),
      );
    // The `adopt` chapter will have stopped an unmanaged domain by the time this step runs.
    const isAdopted = lab.adopt?.includes(name) && (await tool.readOwner(readers.host, guest)) !== lab.name;
    if (isDomainStopped(state) || isAdopted) return [start];
    if (state === beingCreatedState) return [wait(`${name} has not started yet`, `wait for ${name} to start`)];
    if (state === 'paused') return [command(argv('resume', guest))];
    if (state === 'pmsuspended') return [command(argv('dompmwakeup', guest))];
    if (state === 'crashed') return [command(argv('destroy', guest)), start];
    if (state === 'shutdown' || state === 'in shutdown' || state === 'dying')
      return [wait(`${name} is still shutting down`, `wait for ${name} to shut down`)];
    if ((await readGuestBootState(readers, system, guest))?.done) return [];
    return [wait(`${name} has not booted`, `wait for ${name} to boot`)];
  });
}

/** Shuts a guest down from any domain state. */
function ensureDomainStopped(
  tool: DomainOperations,
  ...[lab, guest, options]: Parameters<HypervisorDriver['stop']>
): Task {
  const { argv, readState } = tool;
  const { name, host: on } = guest;
  const powerOff = argv('destroy', guest);
  const hint = advise(
    'check the console (',
    labCommand('console', name),
    `), or force the guest off by running this on ${on}: `,
    verbatim(powerOff.join(' ')),
  );
  const lastResort = command(powerOff, { notice: `${name} did not shut down in time and was powered off` });
  const waitPolicy = options?.mayPowerOff
    ? { timeoutMs: lab.guestCapabilities.mayStall ? 40_000 : 8000, hint, lastResort }
    : { timeoutMs: 180_000, hint };
  return task({ title: `Stop ${name}`, waitPolicy }, async ({ host }) => {
    const [state, owner] = await Promise.all([readState(host, guest), tool.readOwner(host, guest)]);
    const isManaged = owner === lab.name;
    if (isDomainStopped(state) || (isManaged && options?.toAdopt)) return [];
    if (!isManaged && !options?.toAdopt) throw createUnmanagedError(`domain ${name}`, owner, [name]);
    const describeDestruction = (how: string) =>
      isManaged ? undefined : `the running state of ${name} (it will be ${how} and restarted)`;
    // A paused or crashed domain does not respond to a shutdown request.
    if (state === 'paused' || state === 'crashed' || state === beingCreatedState)
      return [command(powerOff, { stops: name, destroys: describeDestruction('powered off') })];
    return [
      ...(state === 'pmsuspended' ? [command(argv('dompmwakeup', guest))] : []),
      // virsh hangs indefinitely if QEMU itself is frozen.
      command(argv('shutdown', guest), { timeoutMs: 10_000, stops: name, destroys: describeDestruction('shut down') }),
    ];
  });
}

/** Builds the driver methods that all toolstacks share, such as `boot` and `stop`. */
export function createDomainLifecycle(tool: DomainOperations) {
  const { readState } = tool;
  const isRunning: HypervisorDriver['isRunning'] = async ({ on }, guest) =>
    isDomainAlive(await readState(on(guest.host), guest));
  return {
    ...tool,
    isRunning,
    isOff: async ({ on }, _lab, guest) => isDomainShutOff(await readState(on(guest.host), guest)),

    requireNoConflicts(lab) {
      const title = 'Check for guest name, MAC or IP address conflicts';
      return task({ title }, async (readers) => {
        await tool.assertNoConflicts(readers.host, lab);
        const reserved = lab.network.made ? undefined : await tool.readReservedAddresses?.(readers.host, lab);
        const conflict = await detectAddressConflict(readers, lab, isRunning, reserved);
        // Unlike other refusals, a conflict stops the run before the image is installed.
        if (conflict) throw new UnmanagedObjectError(conflict.message, conflict.hint);
        return [];
      });
    },

    boot: (...args) => ensureDomainBooted({ ...tool, isRunning }, ...args),

    stop: (...args) => ensureDomainStopped(tool, ...args),
  } satisfies Partial<HypervisorDriver>;
}

/**
 * Reads a guest's boot progress. Returns undefined while the guest is unreachable.
 * @throws RestartRequiredError if the guest has the wrong SSH host key, which waiting would not change
 */
const readGuestBootState = (readers: HostReaders, system: SystemDriver, { name }: Guest) =>
  readIfReachable(() =>
    system.bootState(readers.on(name)).catch((error: unknown) => {
      throw error instanceof GuestHostKeyError ? new RestartRequiredError(error.message, error.advice) : error;
    }),
  );

/** What identifies a domain. No two domains may share a name, UUID or MAC address. */
export interface DomainIdentity {
  readonly name: string;
  readonly uuid?: string;
  readonly macs: readonly string[];
  /** The paths of its disks on the host. */
  readonly disks: readonly string[];
  /** The domain config file. Undefined for a domain that was listed by the toolstack. */
  readonly path?: string;
}

/**
 * Explains why a domain with the same name as a guest cannot be adopted, or returns undefined if it can. lab would
 * boot the guest's disk under that name, leaving the original domain off.
 */
function findAdoptionBlocker({ disks, path }: DomainIdentity, { disk, domainFile }: Guest): string | undefined {
  if (disks.length > 0 && !disks.includes(disk)) return `its disk is not ${disk}`;
  return path === undefined || path === domainFile ? undefined : `its config file is not ${domainFile}`;
}

/**
 * Checks that an unmanaged domain does not conflict with any guest.
 * @param displayName - the domain's name in messages, optionally with where it was found
 * @throws UnmanagedObjectError if it shares a name, UUID or MAC address with a guest and is not being adopted
 */
export function assertNoDomainConflict(
  lab: Lab,
  domain: DomainIdentity,
  owner: string | undefined,
  displayName = domain.name,
): void {
  const { name, uuid, macs } = domain;
  const hasMac = ({ mac }: { mac: string }) => macs.some((other) => other.toLowerCase() === mac.toLowerCase());
  const hasSameUuid = (guest: Guest) => guest.uuid.toLowerCase() === uuid?.toLowerCase();
  const isAdopted = (guest: Guest) => lab.adopt?.includes(name) && findAdoptionBlocker(domain, guest) === undefined;
  const guest = lab.guests.find((guest) =>
    guest.name === name ? !isAdopted(guest) : hasSameUuid(guest) || listGuestNics(lab, guest).some(hasMac),
  );
  if (!guest) return;
  const ownership = owner === undefined ? 'which is not part of this lab' : `which belongs to lab "${owner}"`;
  const subject = `domain ${displayName}, ${ownership}, has`;
  const hint = 'rename the guest or set network.mac in lab.yaml';
  if (guest.name === name) {
    const blocker = findAdoptionBlocker(domain, guest);
    if (blocker !== undefined)
      throw new UnmanagedObjectError(
        `${subject} the same name as a guest and cannot be adopted because ${blocker}`,
        domain.path !== undefined && domain.disks.includes(guest.disk)
          ? advise(
              `${domain.path} refers to ${name}'s disk; if it is a copy of ${guest.domainFile}, `,
              `run this on ${guest.host}: `,
              verbatim(`mv -i ${domain.path} /root/`),
              `\notherwise, rename it to ${guest.domainFile}`,
            )
          : 'rename the guest in lab.yaml',
      );
    const adopt = listNamesToAdopt(lab.adopt, name);
    throw new UnmanagedObjectError(
      `${subject} the same name as a guest`,
      advise(`${hint}, or adopt the domain: `, labUpAdopting(adopt)),
      owner === undefined ? { what: `domain ${name}`, adopt, instead: hint } : undefined,
    );
  }
  if (hasSameUuid(guest))
    throw new UnmanagedObjectError(`${subject} the same UUID as ${guest.name} (${guest.uuid})`, hint);
  throw new UnmanagedObjectError(
    `${subject} the same MAC address as ${guest.name} (${listGuestNics(lab, guest).find(hasMac)?.mac ?? guest.mac})`,
    hint,
  );
}

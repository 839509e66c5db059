import { join } from 'node:path';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { withRecordCreatorStep } from '../../recipes/runs/up.ts';
import { type Lab, type LabHost } from '../config/lab.ts';
import { applyOciDigests } from '../config/oci.ts';
import { getHostPaths } from '../config/paths.ts';
import { getDrivers } from '../drivers/index.ts';
import { Journal } from '../engine/journal.ts';
import { readLoadFactor } from '../facts/machine.ts';
import { findLab } from './find-lab.ts';
import { parseSelectedLabFile } from './lab-file.ts';
import { LabCreatorFile } from './creator-file.ts';
import { journalPath, readLabRegistry, findLabRegistryEntry } from './registry.ts';
import { formatHostLocation, type HostLocation } from './host-location.ts';
import { readIfReachable, type LabError, NotReadyError } from '../model/errors.ts';
import type { HostName, HostPool, Lock, HostReader } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import { listSandboxHosts, type SandboxPaths } from '../places/sandbox/host/paths.ts';
import { readImageTagDigests } from '../places/sandbox/host/container-rootfs.ts';
import { getLabStateDirectory } from '../places/sandbox/machines.ts';
import { readAppliedLabFile, resolveAppliedLab, selectExistingLab } from './applied-lab.ts';
import { type ExperimentClaim, lockHosts } from './lab-lock.ts';
import { explainErrorIfLabAbsent } from './lab-not-found.ts';
import { explainErrorIfSandboxStopped } from '../places/sandbox/stopped-sandbox.ts';
import { assertHostsSupportLab, selectHostProvider } from './select-place.ts';
import type { HostProvider, UnreachableHosts } from './place.ts';
import { buildSandboxedLabChapters } from '../places/sandbox/provider.ts';
import { readGuestsAndHostAddresses } from './read-hosts.ts';
import { confirmDirectory } from '../places/sandbox/directory.ts';
import { assertNotInterrupted, emitNotice, type ResolvedSession, toQuietSession, type Session } from './session.ts';
import { assertSandboxCanStart, assertSandboxWithinLimits } from '../places/sandbox/machine-checks.ts';

/** A lab resolved against the current state of its hosts, with open connections to them. */
export interface LabContext {
  readonly session: ResolvedSession;
  readonly lab: Lab;
  /** Returns the lab as the last `lab up` applied it. Undefined if that is unknown, or if lab.yaml is unchanged. */
  readonly getAppliedLab: () => Lab | undefined;
  readonly provider: HostProvider;
  readonly isSimulated: boolean;
  /**
   * The unreachable hosts, which commands skip, and their errors. Empty if every host is unreachable, since a
   * command cannot skip them all.
   */
  readonly unreachableHosts: UnreachableHosts;
  /** The first sandbox host's paths. Undefined if the lab is not in a sandbox. */
  readonly sandbox: SandboxPaths | undefined;
  /**
   * Whether any sandbox host is powered off. In a single-host lab, this is checked only by commands that build the
   * sandbox.
   */
  readonly isOff: boolean;
  readonly hosts: HostPool;
  readonly journal: Journal;
  readonly creatorFile: LabCreatorFile;
  /** Returns the factor by which timeouts are multiplied (engine/engine-options.ts). */
  readonly timeoutScale: () => Promise<number>;
  /** The minimum polling interval, in milliseconds. */
  readonly pause: number;
  /** The path of the lock file. */
  readonly lock: string;
  /**
   * Acquires the lab lock. Later calls return the same lock until it is released.
   * @throws LockHeldError if another run holds it
   */
  readonly takeLock: () => Promise<Lock>;
}

export interface OpenContextOptions {
  /**
   * Whether to acquire the lock before reading the hosts, so that no other run can change the guests in between.
   */
  readonly locked?: boolean;
  /** The experiment that the lock is acquired for, if any. */
  readonly experiment?: ExperimentClaim;
  /** Whether the command modifies the hosts and may therefore start their daemons. Implied by `locked`. */
  readonly changes?: boolean;
  /** Whether the command builds the sandbox if there is none. */
  readonly builds?: boolean;
  /** Approves the `directory` setting without prompting. */
  readonly yes?: boolean;
  /** Whether the command destroys the lab. Only then may the requested hypervisor differ from the existing one. */
  readonly destroys?: boolean;
  /** Whether the command ignores edits to lab.yaml that still await a restart or a rebuild. */
  readonly ignoresEdits?: boolean;
}

/**
 * Opens a context, runs `work` and closes the connections, which also releases the lock.
 * @throws InvalidInputError
 */
export async function withLabContext<T>(
  session: Session,
  work: (context: LabContext) => Promise<T>,
  options?: OpenContextOptions,
): Promise<T> {
  const context = await openLabContext(session, options);
  try {
    return await work(context);
  } catch (original) {
    const error = await explainErrorIfSandboxStopped(context, original);
    throw options?.builds ? error : await explainErrorIfLabAbsent(context, error);
  } finally {
    await context.hosts.close();
  }
}

/**
 * Finds the lab, reads its config and connects to its hosts. Each stage resolves more of the settings that lab.yaml
 * leaves unspecified. The caller must close `hosts`.
 * @throws InvalidInputError
 */
export async function openLabContext(baseSession: Session, options: OpenContextOptions = {}): Promise<LabContext> {
  assertNotInterrupted(baseSession);
  // 1. Select the lab from the options, the current directory and the lab registry.
  const entries = readLabRegistry(baseSession.env);
  const session = { ...baseSession, chosen: findLab(baseSession, entries) };

  // 2. Read its config, which specifies where the hosts are.
  const resolveLab = parseSelectedLabFile(session.chosen, session);
  const config = resolveLab();

  // 3. Connect to the hosts. Their provider determines the hypervisor and the host count.
  const { where, provider } = await selectHostProvider(config, session);
  const entry = findLabRegistryEntry(config, entries);
  const discovery = await provider.find(config, session, entry);
  const locatedLab = resolveLab(discovery);
  assertHostsSupportLab(locatedLab, discovery, session, options.destroys === true);
  const { hosts, setGuests } = await provider.open(locatedLab, session);
  cancelOnForcedStop(session, new WeakRef(hosts));
  try {
    const probe = await probeHosts(session, locatedLab, hosts, discovery.unreachableHosts, options);

    // 4. Discover existing guests. They keep their addresses, so logins cannot be set up any earlier.
    const reachable = locatedLab.hosts.filter(({ name }) => !probe.unreachableHosts.has(name));
    const { sandbox } = probe;
    if (!sandbox) await assertUserHostsUsable(locatedLab, hosts, reachable, options);
    const [found, tags, appliedSource] = await Promise.all([
      readGuestsAndHostAddresses(hosts, locatedLab, reachable),
      sandbox
        ? readImageTagDigests(hosts.host(sandbox.machine.name), sandbox.systems, locatedLab)
        : new Map<string, string>(),
      readAppliedLabFile(hosts.host((reachable[0] ?? locatedLab.firstHost).name), locatedLab, sandbox && entry?.source),
    ]);
    const desired = applyOciDigests(resolveLab({ ...discovery, ...found }), tags);
    const getAppliedLab = () => resolveAppliedLab(session, appliedSource, desired, { ...discovery, ...found });
    const lab = options.ignoresEdits ? selectExistingLab(getAppliedLab(), desired) : desired;
    setGuests([...lab.guests, ...lab.leaving]);
    if (options.builds) await assertSandboxWithinLimits({ session, lab, hosts, sandbox });
    return buildContext({ ...probe, session, lab, getAppliedLab, provider, hosts }, where);
  } catch (original) {
    const error = await explainErrorIfSandboxStopped({ session, lab: locatedLab, hosts }, original);
    await hosts.close();
    throw error;
  }
}

/** Cancels the hosts' commands on a forced stop. The reference is weak because a session may open many contexts. */
function cancelOnForcedStop({ broken }: Session, hosts: WeakRef<HostPool>): void {
  broken?.addEventListener('abort', () => hosts.deref()?.kill());
}

/**
 * Checks user-provided hosts before their hypervisor is queried.
 * @throws LabError
 */
async function assertUserHostsUsable(
  lab: Lab,
  hosts: HostPool,
  reachable: readonly LabHost[],
  options: OpenContextOptions,
): Promise<void> {
  const { assertHost, assertReadable } = getDrivers(lab).hypervisor;
  const isReadOnly = lab.usersHosts && !options.locked && !options.changes;
  const checks = [assertHost, isReadOnly ? assertReadable : undefined];
  await Promise.all(reachable.flatMap(({ name }) => checks.map(async (check) => check?.(hosts.host(name)))));
}

type HostProbeResult = Pick<LabContext, 'sandbox' | 'unreachableHosts' | 'isOff' | 'lock' | 'takeLock'>;

/**
 * Determines which hosts are reachable, and acquires the lock if requested.
 * @throws LockHeldError if another run holds the lock
 * @throws LabError if the machine cannot run a sandbox
 */
async function probeHosts(
  session: ResolvedSession,
  lab: Lab,
  hosts: HostPool,
  unreachable: UnreachableHosts,
  options: OpenContextOptions,
) {
  const sandbox = lab.machine && listSandboxHosts(lab)[0];
  const machine = hosts.host(sandbox?.machine.name ?? 'local');
  // The preflight check and the lock are the first writes to the sandbox's directory.
  const confirmWrites = () => confirmDirectory({ session, lab, hosts }, { yes: options.yes });
  if (options.builds) {
    await confirmWrites();
    await assertSandboxCanStart({ session, lab, hosts, sandbox });
  }
  // The `changes` directory exists once the sandbox has been built.
  const mayBeOff =
    sandbox && (options.builds === true || lab.hosts.length > 1) && (await machine.stat(sandbox.changes));
  const off = mayBeOff ? await findPoweredOffHosts(hosts, lab) : unreachable;
  const unreachableHosts = off.size < lab.hosts.length ? off : new Map<HostName, LabError>();
  const lock = sandbox ? `${sandbox.state}.lock` : getHostPaths(lab).lock;
  // A sandbox's lock lives on the underlying machine because the sandbox may not exist yet.
  const locked = sandbox
    ? [machine.name]
    : lab.hosts.map(({ name }) => name).filter((name) => !unreachableHosts.has(name));
  let heldLock: Promise<Lock> | undefined;
  async function acquireLock(): Promise<Lock> {
    await confirmWrites();
    const acquired = await lockHosts(session, { hosts, names: locked, path: lock }, options.experiment);
    const release: Lock['release'] = (gone) => {
      heldLock = undefined;
      return acquired.release(gone);
    };
    return { ...acquired, release };
  }
  const takeLock = () => (heldLock ??= acquireLock());
  if (options.locked) await takeLock();
  return {
    sandbox,
    unreachableHosts,
    isOff: sandbox !== undefined && off.size > 0,
    lock,
    takeLock,
  } satisfies HostProbeResult;
}

function buildContext(
  known: HostProbeResult & Pick<LabContext, 'session' | 'lab' | 'getAppliedLab' | 'provider' | 'hosts'>,
  where: HostLocation,
): LabContext {
  const { session, lab, hosts, sandbox } = known;
  const isSimulated = where.is === 'simulated';
  const load = createCachedLoadReader(() => hosts.host(sandbox ? sandbox.machine.name : lab.firstHost.name));
  const creatorFile = new LabCreatorFile(lab, sandbox, session.chosen.file);
  const state = isSimulated ? where.directory : getLabStateDirectory(lab.name, session.env);
  const journal = isSimulated ? join(state, 'journal.jsonl') : journalPath(state, formatHostLocation(where));
  return {
    ...known,
    isSimulated,
    journal: new Journal(journal, (message) => emitNotice(session, message)),
    creatorFile,
    // Sandboxes often run without KVM, so allow them more time.
    timeoutScale: async () => (isSimulated ? 1 : Math.max(sandbox ? 3 : 1, await load())),
    // Simulated time advances with each read, so there is no need to sleep between polls.
    pause: isSimulated ? 1 : 50,
  };
}

/** Returns a copy of the context for background work, which emits no events and cannot prompt. */
export const toQuietContext = (context: LabContext): LabContext => ({
  ...context,
  session: toQuietSession(context.session),
});

/**
 * Builds the chapters that `lab up` runs.
 * @throws InvalidInputError
 */
export const buildUpChapters = ({ lab, sandbox, creatorFile }: LabContext): readonly Chapter[] =>
  withRecordCreatorStep(sandbox ? buildSandboxedLabChapters(lab) : buildRecipeChapters(lab), creatorFile);

async function findPoweredOffHosts(hosts: HostPool, lab: Lab): Promise<UnreachableHosts> {
  const off = new Map<HostName, LabError>();
  const read = async ({ name }: LabHost) => {
    const root = await readIfReachable(() => hosts.host(name).stat('/'));
    if (!root) off.set(name, new NotReadyError(name, `${name} is powered off`, 'to start it, run: lab up'));
  };
  await Promise.all(lab.hosts.map(read));
  return off;
}

/**
 * Returns a function that reads a host's load. Results are cached for 5 s, the update interval of /proc/loadavg.
 */
function createCachedLoadReader(host: () => HostReader): () => Promise<number> {
  let last = { load: 1, at: -Infinity };
  return async () => {
    if (performance.now() - last.at > 5000) last = { load: await readLoadFactor(host()), at: performance.now() };
    return last.load;
  };
}

import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { runChapters } from '../api/run-chapters.ts';
import type { Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { getDrivers } from '../drivers/index.ts';
import { buildJumpProxyCommand } from '../hosts/ssh.ts';
import type { LabContext } from '../labs/context.ts';
import { formatLabLocation, getSshLogin, parseHostLocation } from '../labs/host-location.ts';
import { notifyIfNeverProvisioned } from '../labs/lab-not-found.ts';
import type { LabConnections, Place, RemovalOptions } from '../labs/place.ts';
import { removeLocalLabState } from '../labs/registry.ts';
import { type Session, emitNotice } from '../labs/session.ts';
import { LabError, invalidInput, readIfReachable } from '../model/errors.ts';
import { getParentDirectory } from '../steps/ownership.ts';
import { registerLab } from './register-lab.ts';
import { createTimeoutScale } from './timeout-scale.ts';
import { advise, labCommand } from '../model/hint.ts';

/**
 * Creates the place for hosts that exist without lab, which neither creates nor starts them. A place overrides what
 * it does differently.
 */
export function createExistingHostsPlace(lab: Lab, session: Session, connections: LabConnections): Place {
  const { hosts } = connections;
  const { lock, state } = getHostPaths(lab);
  const first = lab.firstHost.name;
  return {
    ...connections,
    capabilities: { hasRealGuests: true },
    machines: [first, ...lab.hosts.slice(1).map(({ name }) => name)],
    lockPath: lock,
    creatorPath: `${state}/made-by`,
    timeoutScale: createTimeoutScale(hosts, first, 1),
    pause: 50,

    approveWrites: async () => {},
    assertHostsCanStart: async () => {},
    findPoweredOffHosts: async () => new Map(),
    async inspectHosts(reachable, { locked, changes }) {
      const { assertHost, assertReadable } = getDrivers(lab).hypervisor;
      const isReadOnly = lab.hasSharedHosts && !locked && !changes;
      const checks = [assertHost, isReadOnly ? assertReadable : undefined];
      await Promise.all(reachable.flatMap(({ name }) => checks.map(async (check) => check?.(hosts.host(name)))));
      return new Map();
    },
    assertWithinLimits: async () => {},

    buildHostChapters: () => [],
    prepare: async (context) => context,
    resolveImageDigests: async () => new Map(),
    register: (context) => registerLab(context, { isSandbox: false }),
    simulateNewHosts: async () => undefined,
    dryRunFacts: {},

    isAbsent: async () => false,
    isUnprovisioned: async () => (await readIfReachable(async () => !(await hosts.host(first).stat(state)))) === true,
    hasBuiltHosts: async () => false,
    readStoppedHosts: async () => [],
    readExitReasons: async () => new Map(),
    findOtherOwnerHint: async () => undefined,
    readLogs: async () => new Map(),
    explainError: async (error) => error,

    getSnapshotTarget: (target) => target,
    async buildProxyCommand({ at, name }) {
      const login = getSshLogin(parseHostLocation(at, name));
      return login && buildJumpProxyCommand(login);
    },
    async remove(context, options) {
      await removeFromHosts(context, options);
      if (!options.dryRun) await removeLocalLabState({ name: lab.name, where: formatLabLocation(lab) }, session.env);
    },
  };
}

/** @throws InvalidInputError if the lab needs hosts that lab creates */
export function assertNeedsNoSandbox(lab: Lab, session: Session): void {
  if (!lab.guestCapabilities.hasOwnKernel)
    throw invalidInput(
      '--hypervisor',
      'container guests are supported only in a sandbox',
      'omit --host to use a local sandbox, or pass --host ssh://HOST for a remote sandbox',
    );
  if (session.hosts !== undefined)
    throw invalidInput('--hosts', 'this option requires a KVM sandbox', 'omit --host and --hypervisor');
}

/**
 * Deletes what lab has created on the hosts.
 * @throws LabError if an unreachable host could not be cleaned up, or any error from `runChapters`
 */
export async function removeFromHosts(context: LabContext, options: RemovalOptions): Promise<void> {
  const { session, lab, unreachableHosts } = context;
  await notifyIfNeverProvisioned(context);
  await runChapters(context, [destroyChapter(lab, unreachableHosts)], { ...options, deletesLab: true });
  for (const { message } of unreachableHosts.values()) emitNotice(session, message);
  if (unreachableHosts.size > 0) throw createPartialDestroyError(context);
}

function createPartialDestroyError({ lab, unreachableHosts }: LabContext): LabError {
  const hosts = [...unreachableHosts.keys()].join(' and ');
  const guests = lab.guests.filter(({ host }) => unreachableHosts.has(host)).map(({ name }) => name);
  const disks = lab.image.shared ? [`the lab's disks in ${getParentDirectory(lab.image.path)}`] : [];
  const remaining = [...guests, `anything else that belongs to ${lab.name} on ${hosts}`, ...disks];
  return new LabError(
    `could not remove ${remaining.join(', ')}`,
    advise(`once you can reach ${hosts} again, run: `, labCommand('destroy')),
  );
}

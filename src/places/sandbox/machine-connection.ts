import type { SandboxMachine } from '../../config/lab.ts';
import { getDefaultHypervisorName } from '../../drivers/index.ts';
import { HostConnectionPool } from '../../hosts/connection-pool.ts';
import { openSshChannel, openSshWithDeadline, getSharedConnectionName } from '../../hosts/ssh.ts';
import type { HostPool, HostReader } from '../../model/host.ts';
import type { SandboxPaths } from './host/paths.ts';
import { readRemoteMachine, getLocalMachine, applyDirectoryOverride } from './machines.ts';
import type { MachineRegistryEntry } from '../../labs/registry.ts';
import { getSshLogin, parseHostLocation } from '../../labs/host-location.ts';
import type { HostAccessOptions } from '../../labs/session.ts';
import { runThenCloseHosts } from '../run-then-close.ts';

/** The local machine with the default directories. */
export const localMachineEntry: MachineRegistryEntry = { where: 'sandbox' };

export const isSameMachine = (a: MachineRegistryEntry, b: MachineRegistryEntry): boolean =>
  a.where === b.where && a.directory === b.directory;

export const deduplicateMachines = (entries: readonly MachineRegistryEntry[]): readonly MachineRegistryEntry[] =>
  entries
    .filter((entry, n) => entries.findIndex((other) => isSameMachine(entry, other)) === n)
    .map(({ where, directory }) => ({ where, directory }));

/**
 * Connects to a machine that runs sandboxes, runs `work` and disconnects.
 * @param deadline - aborts the connection and its commands; if set, ssh never prompts
 * @throws UnreachableError or HostKeyMismatchError
 */
export async function withMachineConnection<T>(
  { where, directory }: MachineRegistryEntry,
  { env, observe, terminal }: HostAccessOptions,
  work: (hosts: HostPool, machine: SandboxMachine) => Promise<T>,
  deadline?: AbortSignal,
): Promise<T> {
  const baseLogin = getSshLogin(parseHostLocation(where, '--host'));
  const login = baseLogin && { ...baseLogin, at: where, shared: getSharedConnectionName(baseLogin) };
  const open = (target: NonNullable<typeof login>) => () =>
    deadline
      ? openSshWithDeadline(target, target.destination, deadline)
      : openSshChannel(target, target.destination, target.shared, terminal);
  const hosts = new HostConnectionPool({ hosts: new Map(login && [[login.destination, open(login)]]) }, observe);
  return runThenCloseHosts(hosts, login && deadline, async () => {
    const local = hosts.host('local');
    const machine = login ? await readRemoteMachine(hosts.host(login.destination), local, login) : getLocalMachine(env);
    return work(hosts, applyDirectoryOverride(machine, directory));
  });
}

/**
 * Detects the hypervisor that a sandbox was created with. Returns undefined if it has no images yet.
 * @param sandboxPaths - the first sandbox host's paths
 */
export async function readSandboxHypervisor(host: HostReader, sandboxPaths: SandboxPaths): Promise<string | undefined> {
  const [images, layers = []] = await Promise.all([host.list(sandboxPaths.images), host.list(sandboxPaths.layers)]);
  // Only Xen sandboxes have xen.img, and only container sandboxes have layers.
  if (images === undefined && layers.length === 0) return undefined;
  return getDefaultHypervisorName(images?.includes('xen.img') === true, layers.length > 0);
}

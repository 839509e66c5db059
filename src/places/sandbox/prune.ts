import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path/posix';
import { closeSshConnectionIfUnused } from '../../hosts/ssh.ts';
import { quoteShellWord } from '../../model/quote.ts';
import type { SandboxMachine } from '../../config/lab.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import { LabError } from '../../model/errors.ts';
import type { HostPool } from '../../model/host.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { formatBytes } from '../../util/text.ts';
import { getSandboxPaths } from './host/paths.ts';
import { readUsedCacheEntries } from './cache.ts';
import { readSandboxDiskUsage, ignoreFileReadError, readSandboxLabNames } from './labs.ts';
import { removeSandboxDirArgv } from './namespaces.ts';
import { readRunningSandboxes } from './running-sandboxes.ts';
import { deduplicateMachines, localMachineEntry, isSameMachine, withMachineConnection } from './machine-connection.ts';
import {
  listLocalLabStatePaths,
  removeLocalLabState,
  readLabRegistry,
  type MachineRegistryEntry,
  readMachineRegistry,
  machineRegistryEntryPath,
  removeDirectoryIfEmpty,
} from '../../labs/registry.ts';
import { confirmOrThrow } from '../../labs/confirm.ts';
import { emitNotice, type Session } from '../../labs/session.ts';
import { advise, verbatim } from '../../model/hint.ts';

/** A cache entry that no lab uses. The keys are part of the `lab prune --json` output and must not be renamed. */
export interface UnusedCacheEntry {
  /** `here`, or the value of `--host`. */
  readonly host: string;
  readonly path: string;
  /** Disk usage in bytes. */
  readonly disk: number;
}

export interface PruneOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** Additional servers to prune. */
  readonly servers?: readonly MachineRegistryEntry[];
  /** Called after each entry is removed or, in a dry run, for each entry that would be. */
  readonly onEntry: (entry: UnusedCacheEntry) => void;
}

/** Formats an entry as one line: `380 MiB  /home/ada/.cache/lab/box-44fbd19d10c0ed20 on ssh://ada@server`. */
export const formatUnusedCacheEntry = ({ host, path, disk }: UnusedCacheEntry): string =>
  `${formatBytes(disk).padStart(8)}  ${path}${host === 'here' ? '' : ` on ${host}`}`;

/**
 * Removes unused images from this machine and from every server that has hosted a lab. Never removes a lab.
 * @throws DeclinedError if the user declines
 * @throws InvalidInputError if approval is needed but prompting is not possible
 * @throws LabError if a server is unreachable, after pruning the others
 */
export async function pruneUnusedImages(
  session: Session,
  { dryRun, yes, servers = [], onEntry }: PruneOptions,
): Promise<void> {
  const registeredSandboxes = readLabRegistry(session.env).filter(({ isSandbox }) => isSandbox);
  const found: { readonly place: MachineRegistryEntry; readonly entries: readonly UnusedCacheEntry[] }[] = [];
  const unreachable: MachineRegistryEntry[] = [];
  // Visit one machine at a time, because ssh may prompt for a password.
  for (const location of deduplicateMachines([
    localMachineEntry,
    ...readMachineRegistry(session.env),
    ...registeredSandboxes,
    ...servers,
  ])) {
    try {
      found.push({ place: location, entries: await withMachineConnection(location, session, readUnusedEntries) });
    } catch (error) {
      if (!(error instanceof LabError) || location.where === localMachineEntry.where) throw error;
      emitNotice(session, error.explain());
      unreachable.push(location);
    }
  }
  const all = found.flatMap(({ entries }) => entries);
  if (dryRun) all.forEach(onEntry);
  else {
    if (all.length > 0 && !yes) await confirmRemoval(session, all);
    for (const { place: location, entries } of found) {
      const emptyMachine = await withMachineConnection(location, session, async (hosts, machine) => {
        await removeEntries(hosts, machine, entries, onEntry);
        const hasNoLabs = await unregisterDeletedLabs(hosts, machine, location, session);
        return hasNoLabs ? machine : undefined;
      });
      if (emptyMachine?.login) await closeSshConnectionIfUnused(emptyMachine.login.shared);
    }
  }
  if (unreachable.length > 0) throw createPartialPruneError(unreachable, session);
}

function confirmRemoval(session: Session, entries: readonly UnusedCacheEntry[]): Promise<void> {
  const total = formatBytes(entries.reduce((sum, { disk }) => sum + disk, 0));
  const details = ['Unused images:', ...entries.map((entry) => `  ${formatUnusedCacheEntry(entry)}`)];
  const text = `Remove these images (${total})? They will be rebuilt when needed.`;
  return confirmOrThrow(session, {
    about: 'destructive-changes',
    details,
    text,
    cause: 'lab prune',
    approveWith: '--yes',
  });
}

/** Matches the cache entries that lab creates. Any other files in the cache are left alone. */
const cacheEntryPattern =
  /^(box|guests|packages|dom0|tag)-[0-9a-f]{16}(\.[0-9a-f]{8}|\.new|\.lock)?$|^kvm-starts-no-kernel$/;

async function readUnusedEntries(hosts: HostPool, machine: SandboxMachine): Promise<readonly UnusedCacheEntry[]> {
  const host = hosts.host(machine.name);
  const [entries = [], names, running] = await Promise.all([
    host.list(machine.cache),
    readSandboxLabNames(host, machine),
    readRunningSandboxes(host, machine),
  ]);
  // Labs from older versions have no private image copies. They rely on this cache even if XDG_STATE_HOME differs.
  const legacy = await filterAsync(
    running,
    async ({ paths }) => !(await ignoreFileReadError(host.stat(paths.systems))),
  );
  const sandboxes = [...names.map((name) => getSandboxPaths(name, machine)), ...legacy.map(({ paths }) => paths)];
  const used = (
    await Promise.all(sandboxes.map((sandbox) => ignoreFileReadError(readUsedCacheEntries(host, sandbox))))
  ).flat();
  // The cached KVM probe result is shared by all labs.
  if (names.length > 0) used.push('kvm-starts-no-kernel');
  const unused = entries.filter((name) => cacheEntryPattern.test(name) && !used.includes(name));
  const paths = unused.map((name) => join(machine.cache, name));
  const sizes = await readSandboxDiskUsage(host, machine, paths);
  return paths.map((path) => ({ host: machine.login?.at ?? 'here', path, disk: sizes.get(path) ?? 0 }));
}

/** Needs no lock: nothing is built in the cache, and a run that copies an image from it verifies the copy. */
async function removeEntries(
  hosts: HostPool,
  machine: SandboxMachine,
  entries: readonly UnusedCacheEntry[],
  onEntry: (entry: UnusedCacheEntry) => void,
) {
  for (const entry of entries) {
    await runOrThrow(hosts.host(machine.name), removeSandboxDirArgv(machine, entry.path));
    onEntry(entry);
  }
}

/**
 * Unregisters labs that no longer exist on a machine, and the machine itself once its last lab is gone.
 * @returns whether the machine has no labs left
 */
async function unregisterDeletedLabs(
  hosts: HostPool,
  machine: SandboxMachine,
  location: MachineRegistryEntry,
  { env }: Session,
): Promise<boolean> {
  const host = hosts.host(machine.name);
  const [names, running] = await Promise.all([readSandboxLabNames(host, machine), readRunningSandboxes(host, machine)]);
  const entries = readLabRegistry(env).filter((entry) => entry.isSandbox && isSameMachine(entry, location));
  const deleted = await filterAsync(entries, async ({ name }) => {
    const { state } = getSandboxPaths(name, machine);
    if (names.includes(name) || running.some(({ paths }) => paths.state === state)) return false;
    // A concurrent `lab up` may have just started creating this lab.
    return (await hosts.lockHolder(machine.name, `${state}.lock`)) === undefined;
  });
  for (const entry of deleted) await removeLocalLabState(entry, env);
  if (names.length > 0 || deleted.length < entries.length) return false;
  const entry = machineRegistryEntryPath(location, env);
  await rm(entry, { force: true });
  await removeDirectoryIfEmpty(dirname(entry));
  return true;
}

function createPartialPruneError(unreachable: readonly MachineRegistryEntry[], { env }: Session): LabError {
  const labs = readLabRegistry(env).filter((entry) => unreachable.some((location) => isSameMachine(entry, location)));
  const known = readMachineRegistry(env).filter((entry) =>
    unreachable.some((location) => isSameMachine(entry, location)),
  );
  const registryFiles = [
    ...known.map((entry) => machineRegistryEntryPath(entry, env)),
    ...labs.flatMap((entry) => listLocalLabStatePaths(entry, env)).filter(existsSync),
  ];
  const hint = advise(
    'if the server no longer exists, unregister it by running: ',
    verbatim(`rm -r ${registryFiles.map(quoteShellWord).join(' ')}`),
  );
  const message = `could not prune the images on ${unreachable.map(({ where }) => where).join(', ')}`;
  return new LabError(message, registryFiles.length > 0 ? hint : undefined);
}

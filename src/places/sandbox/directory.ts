import { dirname, join, resolve } from 'node:path/posix';
import type { Lab, SandboxMachine } from '../../config/lab.ts';
import { getLabFilePath } from '../../labs/find-lab.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { isSameMachine } from './machine-connection.ts';
import {
  findLabRegistryEntry,
  machineRegistryEntryPath,
  readLabRegistry,
  readMachineRegistry,
  writeRegistryEntry,
  getLabJournalPath,
} from '../../labs/registry.ts';
import { getErrorMessage, invalidInput, LabError } from '../../model/errors.ts';
import { formatHostName, type HostPool, type HostReader } from '../../model/host.ts';
import { sandboxCreatorFilePath, getSandboxPaths, type SandboxPaths } from './host/paths.ts';
import { readSandboxLabNames } from './labs.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import { filterUnapproved, recordApprovals, requestApproval } from '../../api/preflight/outside-files.ts';
import type { ResolvedSession } from '../../labs/session.ts';
import type { ApprovalOptions } from '../../labs/context.ts';
import { advise, labCommand } from '../../model/hint.ts';

/*
 * A sandbox mounts, runs and deletes whatever it finds in its state and cache, and an untrusted lab.yaml can point
 * `directory` at files that its author prepared. Nothing in that directory can prove who created it, so the proof is
 * kept in the user's own state directory: lab records its use of `directory` before the first write, and refuses
 * any state or cache there that it has no record of.
 */

interface DirectoryContext {
  readonly session: ResolvedSession;
  readonly lab: Lab;
  readonly hosts: HostPool;
}

/**
 * Returns the `directory` setting if it determines where the sandbox is. A worker cluster's location comes from
 * its primary cluster, which has already passed these checks.
 */
const getConfiguredDirectory = ({ directory }: Lab, { state }: SandboxMachine) =>
  directory !== undefined && state === join(directory, 'state/lab') ? directory : undefined;

/** Returns the lab's journal, next to which its approvals are stored. */
const getJournal = ({ session, lab }: DirectoryContext) => getLabJournalPath(lab, session.env);

/** The prefix distinguishes this approval from one to share the same path with the guests. */
const formatApproval = (directory: string) => `directory: ${directory}`;

/** Returns whether this lab has started using its `directory`. The record lasts until `lab destroy`. */
export function isDirectoryInUse(context: DirectoryContext): boolean {
  const { session, lab } = context;
  if (lab.directory === undefined) return false;
  // Labs created by 2.0.0 and earlier have only a registry entry.
  const entry = findLabRegistryEntry(lab, readLabRegistry(session.env));
  if (entry?.isSandbox && entry.directory === lab.directory) return true;
  return filterUnapproved(getJournal(context), session, [formatApproval(lab.directory)]).length === 0;
}

/** Returns whether any of the user's labs has used this `directory`. Like the cache, this lasts until `lab prune`. */
function isDirectoryKnown({ session, lab }: DirectoryContext): boolean {
  const sandboxes = readLabRegistry(session.env).filter(({ isSandbox }) => isSandbox);
  const entries = [...readMachineRegistry(session.env), ...sandboxes];
  return entries.some((entry) => isSameMachine(entry, { where: formatLabLocation(lab), directory: lab.directory }));
}

const findSymlinks = (host: HostReader, paths: readonly string[]) =>
  filterAsync(paths, async (path) => (await host.read(['test', '-L', path])).code === 0);

/** Lists a directory's entries as full paths, or just the directory if it is a symlink. */
async function listContents(host: HostReader, directory: string): Promise<readonly string[]> {
  const symlinks = await findSymlinks(host, [directory]);
  return symlinks.length > 0 ? symlinks : ((await host.list(directory)) ?? []).map((name) => join(directory, name));
}

/** Lists what the labs in a directory would share or see: symlinked parents, cached images and other sandboxes. */
async function listSharedContents(host: HostReader, machine: SandboxMachine, directory: string) {
  const parents = ['state', 'state/lab', 'cache', 'cache/lab'].map((name) => join(directory, name));
  const symlinks = await findSymlinks(host, parents);
  if (symlinks.length > 0) return symlinks;
  const [names, cached] = await Promise.all([readSandboxLabNames(host, machine), listContents(host, machine.cache)]);
  return [...names.map((name) => getSandboxPaths(name, machine).state), ...cached];
}

/** Lists a lab's own files, except for the harmless regular files that can outlive its sandbox and its records. */
async function listLabContents(host: HostReader, sandbox: SandboxPaths) {
  const harmless = [`${sandbox.state}.lock`, `${sandbox.state}.lock.work`, sandboxCreatorFilePath(sandbox)];
  const paths = await listContents(host, dirname(sandbox.state));
  return [...paths.filter((path) => !harmless.includes(path)), ...(await findSymlinks(host, harmless))];
}

/**
 * Checks that `directory` holds no sandbox state or cache that lab has no record of creating. It only reads, and
 * must precede any other access to the directory. `--adopt` with the lab's name skips it.
 * @param machine - the sandbox's machine, with `directory` applied
 * @throws InvalidInputError
 */
export async function assertDirectoryTrusted(context: DirectoryContext, machine: SandboxMachine): Promise<void> {
  const { session, lab, hosts } = context;
  const directory = getConfiguredDirectory(lab, machine);
  if (directory === undefined || session.adopt?.includes(lab.name) || isDirectoryInUse(context)) return;
  const host = hosts.host(machine.name);
  const shared = isDirectoryKnown(context) ? [] : await listSharedContents(host, machine, directory);
  const [found] = shared.length > 0 ? shared : await listLabContents(host, getSandboxPaths(lab.name, machine));
  // A concurrent `lab up` may have just created the files, in which case it wrote the record first.
  if (found === undefined || isDirectoryInUse(context)) return;
  throw invalidInput(
    getLabFilePath(session.chosen),
    `refusing to use the directory ${directory} on ${formatHostName(machine.name)}: ` +
      `lab has no record of creating ${found}, which could expose your files to the guests`,
    advise(
      'remove "directory" from lab.yaml, or set it to an empty directory; only if you created these files yourself, ',
      'run: ',
      labCommand('up', '--adopt', lab.name),
    ),
  );
}

/**
 * Asks for approval to use `directory`, unless one of the user's labs has used it before, and records its use.
 * Must precede the first write to the directory. A dry run only reports the directory.
 * @throws DeclinedError if the user declines
 * @throws InvalidInputError if the session cannot prompt
 * @throws LabError if the record cannot be written
 */
export async function confirmDirectory(context: DirectoryContext, options: ApprovalOptions): Promise<void> {
  const { session, lab, hosts } = context;
  const { machine } = lab;
  const directory = machine && getConfiguredDirectory(lab, machine);
  if (!machine || directory === undefined || isDirectoryInUse(context)) return;
  if (!isDirectoryKnown(context)) {
    const realPath = (await hosts.host(machine.name).read(['readlink', '-m', directory])).stdout.trim();
    const target = ['', resolve(directory)].includes(realPath) ? '' : ` (resolves to ${realPath})`;
    const details = [
      `${getLabFilePath(session.chosen)} stores the sandbox and its images in a custom directory:`,
      `  ${directory}${target} on ${formatHostName(machine.name)}`,
      'Anyone who can write there, even through a version control update, can expose your files to the guests.',
      ...(session.adopt?.includes(lab.name)
        ? ['Because of --adopt, lab will also trust the files that are already there.']
        : []),
    ];
    await requestApproval(session, { details, text: 'Use this directory?' }, options);
  }
  if (options.dryRun) return;
  const entry = { where: formatLabLocation(lab), directory };
  try {
    await writeRegistryEntry(machineRegistryEntryPath(entry, session.env), entry);
    await recordApprovals(getJournal(context), session, [formatApproval(directory)]);
  } catch (error) {
    throw new LabError(
      `cannot record the use of ${directory}: ${getErrorMessage(error)}`,
      'set XDG_STATE_HOME to a writable directory',
    );
  }
}

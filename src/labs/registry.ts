import { hash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { rename, rm, rmdir, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { unescape } from 'node:querystring';
import * as z from 'zod';
import type { Lab } from '../config/lab.ts';
import { assertFormatSupported, migrateLabEntry, NewerFormatError, STORED_FORMAT } from '../config/stored-format.ts';
import { type LabError, RefusedError } from '../model/errors.ts';
import { createDirectory } from '../util/create-directory.ts';
import { formatLabLocation, parseHostLocation } from './host-location.ts';
import { getLabStateDirectory } from './user-directories.ts';
import { type Advice, otherLabCommand, type Hint, advise, chainCommands } from '../model/hint.ts';
import { quoteArgv } from '../model/quote.ts';

/*
 * The lab registry: local records of where to look for labs and images. It is never authoritative about whether a
 * lab exists or is running, but it is the proof that lab created the files in a custom `directory`
 * (places/sandbox/directory.ts).
 */

/** The one key that every format must keep. */
const versionedSchema = z.looseObject({ format: z.int().nonnegative().default(0) });

const labEntrySchema = z.object({
  /** The format in which `source` was stored. `writeRegistryEntry` sets it. */
  format: z.number().optional(),
  name: z.string(),
  /** Set if the name came from `--name` rather than lab.yaml. */
  isRenamed: z.boolean().optional(),
  /** Set if such a lab was the first one created from its lab.yaml. It is then selected even without `--name`. */
  isFirstOfFile: z.boolean().optional(),
  /** The host locations (`formatLabLocation`). Lab names are unique per location. */
  where: z.string(),
  /** The value of `--host`. */
  host: z.string().optional(),
  /** The host that lab.yaml specified. If that changes, the remembered `--host` no longer applies. */
  writtenHost: z.string().optional(),
  hypervisor: z.string(),
  /** Recorded because it may have been detected on the host. Absent in entries from 1.x. */
  toolstack: z.string().optional(),
  /** Whether the lab runs in a sandbox. */
  isSandbox: z.boolean(),
  /** The `directory` setting from lab.yaml. */
  directory: z.string().optional(),
  /** How many guests the lab has. */
  guests: z.number(),
  /** The real path of lab.yaml. Undefined for the default lab. */
  file: z.string().optional(),
  /** Set if `file` is the one that `--cookbook` selects. */
  isCookbook: z.boolean().optional(),
  /** A copy of lab.yaml, in case the project is deleted or the lab is renamed. */
  source: z.string(),
});

/** A lab's registry entry, written by `lab up` and removed by `lab destroy`. */
export type LabRegistryEntry = z.infer<typeof labEntrySchema>;

const machineEntrySchema = labEntrySchema.pick({ where: true, directory: true });

/**
 * A registry entry for a server or non-default local directory that holds cached images. It outlives the labs there
 * and is removed by `lab prune`.
 */
export type MachineRegistryEntry = z.infer<typeof machineEntrySchema>;

/** A registry entry that is damaged or has a newer format. */
export interface UnusableEntry {
  /** Names the file, and says what to do. */
  readonly error: LabError;
  readonly text: string;
}

/** The entry's path still tells which lab it belongs to. */
export type UnusableLabEntry = UnusableEntry & Pick<LabRegistryEntry, 'name' | 'where'>;

type Environment = NodeJS.ProcessEnv | undefined;

/** Returns the path of a lab's registry entry, which is stored next to its journal. */
export const labRegistryEntryPath = (
  { name, where }: Pick<LabRegistryEntry, 'name' | 'where'>,
  env: Environment,
): string => join(getLabStateDirectory(name, env), `${encodeURIComponent(where)}.json`);

/**
 * Returns the path of a lab's journal.
 * @param where - the host locations; only the first is used
 */
export const journalPath = (state: string, where: string): string =>
  join(state, `${encodeURIComponent(getFirstHostLocation(where))}.jsonl`);

/** Returns the path of the journal of a lab at its location. */
export function getLabJournalPath(lab: Pick<Lab, 'name' | 'hosts'>, env: Environment): string {
  const where = parseHostLocation(lab.hosts[0].at, lab.hosts[0].name);
  if (where.is === 'directory') return join(where.directory, directoryJournalName);
  return journalPath(getLabStateDirectory(lab.name, env), formatLabLocation(lab));
}

/** The journal's name at a `SCHEME:DIR` location. */
export const directoryJournalName = 'journal.jsonl';

/**
 * Returns the path of the local file that lists approved outside files and the `directory` setting, as one JSON
 * `[project, subject]` per line. `lab destroy` removes it.
 * @param journal - the journal's path
 */
export const approvalsFilePath = (journal: string): string => `${journal}.agreed`;

/** Returns the local directory that holds the SSH client files for a lab's guests. */
export const sshDirectoryPath = (journal: string): string =>
  join(dirname(journal), `ssh-${hash('sha256', basename(journal)).slice(0, 12)}`);

/** The symlink that users reference in ~/.ssh/config, shared by labs of the same name. A directory before 1.2.0. */
const sshLinkPath = (journal: string) => join(dirname(journal), 'ssh');

/** Points the `ssh` symlink at this lab's SSH directory. */
export async function linkSshDirectory(journal: string): Promise<void> {
  await rm(sshLinkPath(journal), { force: true, recursive: true });
  await symlink(basename(sshDirectoryPath(journal)), sshLinkPath(journal)).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error; // Another command just created the link.
  });
}

/** Lists a lab's approvals file and SSH files. The `ssh` symlink is omitted if it points to another lab. */
export function listApprovalAndSshPaths(journal: string): readonly string[] {
  const link = sshLinkPath(journal);
  const directory = sshDirectoryPath(journal);
  const linksToOtherLab =
    existsSync(link) && lstatSync(link).isSymbolicLink() && readlinkSync(link) !== basename(directory);
  return [approvalsFilePath(journal), ...(linksToOtherLab ? [] : [link]), directory];
}

/** Returns the first host's location from `LabRegistryEntry.where`. */
export const getFirstHostLocation = (where: string): string => where.replace(/, .*/, '');

/** Returns a command line that destroys a registered lab from any directory. */
export const formatDestroyCommand = ({ name, where }: LabRegistryEntry): Advice =>
  otherLabCommand('destroy', '--name', name, '--host', getFirstHostLocation(where));

/** Lab names cannot contain a dot, so this directory cannot collide with a lab's. */
const machinesDirectory = (env: Environment) => getLabStateDirectory('known.machines', env);

/** Returns the path of a machine's registry entry. */
export const machineRegistryEntryPath = ({ where, directory = '' }: MachineRegistryEntry, env: Environment): string =>
  join(machinesDirectory(env), `${encodeURIComponent(where + directory)}.json`);

/** Reads the usable registry entries for all of the user's labs. `findLab` refuses the labs that have another. */
export const readLabRegistry = (env: Environment): readonly LabRegistryEntry[] =>
  readLabEntries(env).filter((entry): entry is LabRegistryEntry => !('error' in entry));

/** Reads the entries that `readLabRegistry` omits. */
export const readUnusableLabEntries = (env: Environment): readonly UnusableLabEntry[] =>
  readLabEntries(env).filter((entry) => 'error' in entry);

function readLabEntries(env: Environment): readonly (LabRegistryEntry | UnusableLabEntry)[] {
  const names = listDirectory(getLabStateDirectory('', env)).filter((name) => !name.includes('.'));
  return names.flatMap((name) =>
    listEntryPaths(getLabStateDirectory(name, env)).flatMap<LabRegistryEntry | UnusableLabEntry>((path) => {
      const where = unescape(basename(path, '.json'));
      const up = otherLabCommand('up', '--name', name, '--host', getFirstHostLocation(where));
      const commands = chainCommands(quoteArgv(['rm', path]), up);
      const hint = advise('to register the lab again, run this in its project: ', commands);
      const entry = readEntry(path, hint, (data) => labEntrySchema.parse(migrateLabEntry(data, data.format)));
      return entry && 'error' in entry ? { ...entry, name, where } : (entry ?? []);
    }),
  );
}

/** Finds the entry that matches a lab's name and location. Returns undefined before the first `lab up` there. */
export const findLabRegistryEntry = (
  lab: Pick<Lab, 'name' | 'hosts'>,
  entries: readonly LabRegistryEntry[],
): LabRegistryEntry | undefined =>
  entries.find(({ name, where }) => name === lab.name && where === formatLabLocation(lab));

/** Reads the usable registry entries for all machines that have hosted the user's labs. */
export const readMachineRegistry = (env: Environment): readonly MachineRegistryEntry[] =>
  readMachineEntries(env).filter((entry): entry is MachineRegistryEntry => !('error' in entry));

/** Reads the entries that `readMachineRegistry` omits. */
export const readUnusableMachineEntries = (env: Environment): readonly UnusableEntry[] =>
  readMachineEntries(env).filter((entry) => 'error' in entry);

const readMachineEntries = (env: Environment): readonly (MachineRegistryEntry | UnusableEntry)[] =>
  listEntryPaths(machinesDirectory(env)).flatMap((path) => {
    const hint = 'delete the file; the next lab up on that machine writes it again';
    return readEntry(path, hint, (data) => machineEntrySchema.parse(data)) ?? [];
  });

/**
 * Lists a directory, or returns nothing if it is unreadable. It may belong to root, whose labs `lab list` finds
 * without the registry.
 */
function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

const listEntryPaths = (directory: string): readonly string[] =>
  listDirectory(directory).flatMap((name) => (name.endsWith('.json') ? join(directory, name) : []));

/**
 * @param hint - what to do if the entry is damaged
 * @returns undefined if the entry has just been removed, or belongs to another user
 */
function readEntry<T>(
  path: string,
  hint: Hint,
  parse: (data: z.infer<typeof versionedSchema>) => T,
): T | UnusableEntry | undefined {
  let text = '';
  try {
    text = readFileSync(path, 'utf8');
    const data = versionedSchema.parse(JSON.parse(text));
    assertFormatSupported(data.format, path);
    return parse(data);
  } catch (error) {
    if (error instanceof NewerFormatError) return { error, text };
    if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    // The parser's own message could quote a password from the copy of lab.yaml.
    return { error: new RefusedError(`the registry entry ${path} is damaged`, hint), text };
  }
}

/**
 * Writes a registry entry atomically. Only the user can read it because lab.yaml may contain passwords.
 * @throws NewerFormatError instead of overwriting a newer entry
 * @throws the underlying filesystem error
 */
export async function writeRegistryEntry(path: string, entry: LabRegistryEntry | MachineRegistryEntry): Promise<void> {
  const existing = readEntry(path, '', () => undefined);
  if (existing?.error instanceof NewerFormatError) throw existing.error;
  const tempPath = `${path}.${process.pid}`;
  createDirectory(dirname(path), 0o700);
  try {
    await writeFile(tempPath, `${JSON.stringify({ ...entry, format: STORED_FORMAT })}\n`, { mode: 0o600, flush: true });
    await rename(tempPath, path);
  } finally {
    await rm(tempPath, { force: true });
  }
}

/** Removes a destroyed lab's local state so that its test results and approvals do not carry over to a new lab. */
export async function removeLocalLabState(lab: Pick<LabRegistryEntry, 'name' | 'where'>, env: Environment) {
  for (const path of listLocalLabStatePaths(lab, env)) await rm(path, { force: true, recursive: true });
  await removeDirectoryIfEmpty(dirname(labRegistryEntryPath(lab, env)));
}

/** Lists a lab's local state files. The registry entry comes last because it is needed to find the others. */
export function listLocalLabStatePaths(
  lab: Pick<LabRegistryEntry, 'name' | 'where'>,
  env: Environment,
): readonly string[] {
  const entry = labRegistryEntryPath(lab, env);
  const state = dirname(entry);
  const journal = journalPath(state, lab.where);
  return [journal, ...listApprovalAndSshPaths(journal), entry];
}

/** Removes a directory unless it still contains files, such as those of a same-named lab on another host. */
export async function removeDirectoryIfEmpty(directory: string): Promise<void> {
  await rmdir(directory).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ENOTEMPTY') throw error;
  });
}

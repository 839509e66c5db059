import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { DEFAULT_LAB_SOURCE, type Lab, type ParsedLabFile } from '../config/lab.ts';
import { readUserText } from '../util/user-files.ts';
import { migrateLabFile } from '../config/stored-format.ts';
import { createLabResolver, parseLabFile } from './parse-lab.ts';
import { quoteShellWord } from '../model/quote.ts';
import { invalidInput } from '../model/errors.ts';
import { parseCreatorDirectory, localCreatorFileName } from './creator-file.ts';
import { getFirstHostLocation, type LabRegistryEntry, readLabRegistry, readUnusableLabEntries } from './registry.ts';
import { hasShippedDefinition } from './shipped-definitions.ts';
import { parseHostLocation, formatLabLocation, formatHostLocation } from './host-location.ts';
import { clusterNameSchema } from '../config/schema/values.ts';
import { adaptCookbookToHost } from './cookbook.ts';
import { getLabStateDirectory } from './user-directories.ts';
import { advise, otherLabCommand, verbatim } from '../model/hint.ts';

/** Options that select a lab. The first four default to LAB_FILE, LAB_NAME, LAB_HOST and LAB_HYPERVISOR. */
export interface LabSelectionOptions {
  /**
   * The path to lab.yaml. Defaults to the nearest one in the current or a parent directory. If there is none, the
   * lab has two guests, molly and frederick.
   */
  readonly file?: string;
  /** The name of an existing lab. Combined with `file`, it overrides `name` in that lab.yaml. */
  readonly name?: string;
  /**
   * Where the guests run: `sandbox`, `local`, `ssh://[user@]host[:port]`, `qemu:///system`,
   * `qemu+ssh://[user@]host[:port]/system` or `simulated:DIR`. Overrides `host` in lab.yaml and is remembered until
   * the lab is destroyed.
   */
  readonly host?: string;
  /** What runs the guests: `kvm`, `xen` or `container`. Overrides `hypervisor` in lab.yaml. */
  readonly hypervisor?: string;
  /** The number of sandbox hosts to create, from 1 to 16. */
  readonly hosts?: number;
  /** Unmanaged domains and files to adopt. `all` adopts every one that the lab uses. */
  readonly adopt?: readonly string[];
  /** Default: `process.env`. XDG_STATE_HOME determines where the lab's state is stored. */
  readonly env?: NodeJS.ProcessEnv;
}

/** The lab.yaml and overrides that the selection options resolve to. */
export interface SelectedLab {
  /** The path to lab.yaml. Undefined for the default lab. With `--name`, the file may no longer exist. */
  readonly file?: string;
  /** The text of lab.yaml. */
  readonly source: string;
  /** Set if selecting the lab has required parsing `source`. */
  readonly parsed?: ParsedLabFile;
  /** Whether `source` is a stored copy, used when the file no longer describes this lab. */
  readonly isCopy?: boolean;
  /** Whether the lab is the cookbook's, however it was selected. */
  readonly isCookbook?: boolean;
  /** The name override, from this command or from the `lab up` that created the lab. */
  readonly name?: string;
  /** The `--host` value, from this command or from the `lab up` that created the lab. */
  readonly host?: string;
  /** The hypervisor used by the last `lab up`. */
  readonly lastHypervisor?: string;
}

/** The user's selection options, plus the resolved lab if it has already been looked up. */
export interface LabSelector extends LabSelectionOptions {
  readonly chosen?: SelectedLab;
  /** Whether `file` comes from `--cookbook`, in which case suggested commands use that option. */
  readonly cookbook?: boolean;
  /** Whether the command can create a lab. If so, an unknown `name` overrides the name in the nearest lab.yaml. */
  readonly mayBeNew?: boolean;
  /** Whether `name` comes from LAB_NAME, which applies to the current project. `--name` can select any lab. */
  readonly isNameFromEnv?: boolean;
}

/** The file to look for without `--file`. If there is none, the default lab (molly and frederick) is used. */
const labFileName = 'lab.yaml';

/**
 * Finds the lab selected by the options and the current directory, without connecting to any host.
 * @param entries - all of the user's registry entries
 * @throws InvalidInputError
 * @throws RefusedError if the lab's registry entry is unusable
 */
export function findLab(selection: LabSelector, entries = readLabRegistry(selection.env)): SelectedLab {
  if (selection.chosen) return selection.chosen;
  if (selection.name === undefined) return selectByFile(selection.file ?? findNearestLabFile(), selection, entries);
  const entry = findRegistryEntryByName(selection.name, selection, entries);
  const file = findLabFileForName(selection, entry);
  if (file !== undefined) return selectByFile(file, selection, entries);
  const chosen = entry ? selectByEntry(entry, selection) : findUnregisteredLab(selection.name, selection, entries);
  if (chosen) return chosen;
  const isUnlisted = parseHostLocation(selection.host, '--host').is === 'directory';
  if (selection.mayBeNew || isUnlisted) return selectByFile(findNearestLabFile(), selection, entries);
  const names = [...new Set(filterByHost(selection, entries).map(({ name }) => name))].join(', ') || 'none';
  const available = `available labs${selection.host === undefined ? '' : ` on ${selection.host}`}: ${names}`;
  const message = `unknown lab "${selection.name}"; ${available}`;
  const hint = advise('to list all labs, run: ', otherLabCommand('list'));
  throw invalidInput(getNameSource(selection), message, hint);
}

const getNameSource = ({ isNameFromEnv }: LabSelector) => (isNameFromEnv ? 'LAB_NAME' : '--name');

/**
 * Finds the lab.yaml that a lab name applies to. Two checkouts may use the same name, as on a shared CI runner, and
 * neither may test or destroy the other's lab.
 * @param entry - the registry entry with that name, if any
 * @returns undefined if the name alone selects the lab
 * @throws InvalidInputError if another lab.yaml already uses the name
 */
export function findLabFileForName(selection: LabSelector, entry: LabRegistryEntry | undefined): string | undefined {
  const { isNameFromEnv = false, mayBeNew = false } = selection;
  const appliesToProject = isNameFromEnv || (mayBeNew && entry?.isRenamed);
  const file = selection.file ?? (appliesToProject ? findNearestLabFile() : undefined);
  if (file === undefined || !entry || !existsSync(file)) return file;
  if (entry.file !== undefined && existsSync(entry.file) && entry.file !== realpathSync(file))
    throw invalidInput(
      getNameSource(selection),
      `"${entry.name}" is already used by the lab defined in ${entry.file}`,
      'choose another name, or run this command in the other project',
    );
  // Other commands use the registry entry, which still describes the lab if its checkout has been deleted.
  return mayBeNew ? file : selection.file;
}

/** Returns the lab.yaml path to show in messages. */
export const getLabFilePath = ({ file }: Pick<SelectedLab, 'file'>): string => file ?? labFileName;

/**
 * Returns the selected lab's lab.yaml, parsing it unless that has been done.
 * @throws InvalidInputError
 */
export const getParsedLabFile = ({ parsed, source, file = DEFAULT_LAB_SOURCE[1] }: SelectedLab): ParsedLabFile =>
  parsed?.text === source ? parsed : parseLabFile(source, file);

/**
 * Reads the name and host of a candidate lab, so that they can be compared with the registry.
 * @throws InvalidInputError
 */
function resolveCandidate(candidate: SelectedLab, { hypervisor }: LabSelector): Lab {
  const { name, host, lastHypervisor } = candidate;
  return createLabResolver(getParsedLabFile(candidate), hypervisor)({ name, at: host, hypervisor: lastHypervisor });
}

/**
 * Selects the lab defined by a lab.yaml, at the location where `lab up` created it.
 * @param file - undefined for the default lab
 */
function selectByFile(
  file: string | undefined,
  selection: LabSelector,
  allEntries: readonly LabRegistryEntry[],
): SelectedLab {
  const cookbookEntries = selection.cookbook ? allEntries.filter(({ isCookbook }) => isCookbook) : [];
  const cookbookEntry = getUniqueEntry(filterByHost(selection, cookbookEntries));
  if (cookbookEntry) return { ...getStoredLabConfig(cookbookEntry), file };
  const source = file === undefined ? DEFAULT_LAB_SOURCE[0] : readUserText(file, 'lab.yaml');
  const chosen = {
    file,
    source: selection.cookbook ? adaptCookbookToHost(source, selection.host) : source,
    host: selection.host,
    isCookbook: selection.cookbook || undefined,
  };
  const realFile = file && realpathSync(file);
  // A registry entry still applies after its lab.yaml has moved to another directory.
  const hasMoved = (entry: LabRegistryEntry) =>
    entry.file !== undefined && !existsSync(entry.file) && entry.source === chosen.source;
  const fileEntries = allEntries.filter((entry) => entry.file === realFile || hasMoved(entry));
  const unusable = filterByHost(selection, readUnusableLabEntries(selection.env));
  if (fileEntries.length === 0 && unusable.length === 0 && selection.name === undefined) return chosen;
  const config = resolveCandidate(chosen, selection);
  const name = resolveName(
    config,
    selection,
    fileEntries.filter((entry) => file !== undefined && entry.file === realFile),
  );
  const entries = fileEntries.filter((entry) => entry.name === name);
  const hasRememberedHost = ({ host, writtenHost }: LabRegistryEntry) =>
    selection.host === undefined && host !== undefined && writtenHost === config.firstHost.at;
  const exactEntry = entries.find(({ where }) => where === formatLabLocation(config));
  // An unusable entry may hold this lab's `--host` or, if it mentions this file, its `--name`.
  const mayHoldName = (text: string) =>
    selection.name === undefined && realFile !== undefined && text.includes(JSON.stringify(realFile));
  const suspect = unusable.find((other) => other.name === name || mayHoldName(other.text));
  if (suspect && !exactEntry) throw suspect.error;
  const entry = exactEntry ?? getUniqueEntry(entries.filter(hasRememberedHost));
  const otherName = name === config.name ? undefined : name;
  const host = selection.host ?? entry?.host;
  const kept = entry && hasShippedDefinition(chosen) ? { source: getStoredLabConfig(entry).source } : {};
  return { ...chosen, ...kept, parsed: config.getFile(), name: otherName, host, lastHypervisor: entry?.hypervisor };
}

/**
 * Resolves the lab name for a lab.yaml. The `--name` of the first lab created from a file is remembered.
 * @param entries - the registry entries of the labs created from this file
 * @throws InvalidInputError
 */
function resolveName(config: Lab, selection: LabSelector, entries: readonly LabRegistryEntry[]): string {
  const { name } = selection;
  if (name !== undefined) {
    const [issue] = clusterNameSchema.safeParse(name).error?.issues ?? [];
    if (issue) throw invalidInput(getNameSource(selection), `invalid lab name "${name}": use ${issue.message}`);
    return name;
  }
  if (entries.some((entry) => entry.name === config.name)) return config.name;
  const names = [...new Set(entries.filter(({ isRenamed }) => isRenamed).map((entry) => entry.name))];
  if (names.length <= 1) return entries.find(({ isFirstOfFile }) => isFirstOfFile)?.name ?? config.name;
  throw invalidInput(
    labFileName,
    `${names.length} labs were created from this file`,
    `select one with --name ${names.join(' or --name ')}`,
  );
}

/**
 * Finds a registry entry by lab name, using `--host` to disambiguate.
 * @throws InvalidInputError if several entries match
 * @throws RefusedError if an unusable entry matches
 */
export function findRegistryEntryByName(
  name: string,
  selection: LabSelector,
  entries: readonly LabRegistryEntry[],
): LabRegistryEntry | undefined {
  const unusable = filterByHost(selection, readUnusableLabEntries(selection.env)).find((entry) => entry.name === name);
  if (unusable) throw unusable.error;
  return getUniqueEntry(filterByHost(selection, entries).filter((entry) => entry.name === name));
}

/** Filters registry entries by `--host`, if it was given. */
export function filterByHost<T extends Pick<LabRegistryEntry, 'where'>>(
  { host }: LabSelector,
  entries: readonly T[],
): readonly T[] {
  const where = host && formatHostLocation(parseHostLocation(host, '--host'));
  return entries.filter((entry) => where === undefined || entry.where.split(', ').includes(where));
}

/** @throws InvalidInputError if there are several entries, since guessing could destroy the wrong lab */
function getUniqueEntry(entries: readonly LabRegistryEntry[]): LabRegistryEntry | undefined {
  const [first, second] = entries;
  if (!first || !second) return first;
  const options = entries.map(({ where }) => `--host ${getFirstHostLocation(where)}`);
  throw invalidInput(
    first.name,
    `found ${entries.length} labs with this name`,
    `select one with ${options.join(' or ')}`,
  );
}

/** Returns the lab config that the last `lab up` stored in a registry entry. */
export const getStoredLabConfig = ({
  format,
  file,
  isCookbook,
  source,
  name,
  isRenamed,
  host,
  hypervisor,
}: LabRegistryEntry): SelectedLab => ({
  file,
  isCookbook,
  source: migrateLabFile(source, format),
  isCopy: file !== undefined,
  name: isRenamed ? name : undefined,
  host,
  lastHypervisor: hypervisor,
});

/** Selects an entry's original lab.yaml if it still describes the same lab, and the stored copy otherwise. */
function selectByEntry(entry: LabRegistryEntry, selection: LabSelector): SelectedLab {
  const copy = getStoredLabConfig(entry);
  if (entry.file === undefined || hasShippedDefinition(entry) || !existsSync(entry.file)) return copy;
  const original = { ...copy, source: readUserText(entry.file, 'lab.yaml'), isCopy: false };
  const lab = resolveCandidate(original, selection);
  return lab.name === entry.name && formatLabLocation(lab) === entry.where && lab.directory === entry.directory
    ? { ...original, parsed: lab.getFile() }
    : copy;
}

/** Looks for a lab whose registry entry is lost, in the current directory and the one in its creator file. */
function findUnregisteredLab(
  name: string,
  selection: LabSelector,
  entries: readonly LabRegistryEntry[],
): SelectedLab | undefined {
  const creatorPath = join(getLabStateDirectory(name, selection.env), localCreatorFileName);
  const directory = existsSync(creatorPath) ? parseCreatorDirectory(readFileSync(creatorPath, 'utf8')) : undefined;
  const creatorLabFiles = directory === undefined ? [] : [join(directory, labFileName)].filter(existsSync);
  if (!clusterNameSchema.safeParse(name).success) return undefined;
  // A command that creates labs must not pick the default lab over the local lab.yaml.
  const files = [...creatorLabFiles, findNearestLabFile(), ...(selection.mayBeNew ? [] : [undefined])];
  const candidates = files.map((file) => selectByFile(file, selection, entries));
  // If no lab.yaml has this name, the sandbox was named with `--name`.
  return (
    candidates.find((chosen) => chosen.name === undefined) ?? (creatorLabFiles.length > 0 ? candidates[0] : undefined)
  );
}

/**
 * Finds the nearest lab.yaml in the current or a parent directory.
 * @throws InvalidInputError
 */
export function findNearestLabFile(): string | undefined {
  const exists = (path: string) => lstatSync(path, { throwIfNoEntry: false }) !== undefined;
  if (exists(labFileName)) return labFileName;
  // Reject near misses such as lab.yml. Ignoring the file would silently build a different lab.
  const similar = readdirSync('.').find((name) => /^\.?lab\.ya?ml(\.txt)?$/i.test(name));
  if (similar !== undefined)
    throw invalidInput(
      similar,
      `the file must be named ${labFileName}`,
      advise('run: ', verbatim(`mv ${similar} ${labFileName}`)),
    );
  for (let directory = process.cwd(); directory !== '/';) {
    directory = dirname(directory);
    const path = relative('', join(directory, labFileName));
    if (exists(path)) return assertTrusted(path);
  }
  return undefined;
}

/**
 * Returns `path` unless another user owns the file, like git(1)'s safe.directory check. Anyone can write
 * /tmp/lab.yaml, and a lab.yaml can run programs.
 * @throws InvalidInputError
 */
function assertTrusted(path: string): string {
  const { uid } = lstatSync(path);
  if ([0, process.getuid?.(), statSync('.').uid].includes(uid)) return path;
  throw invalidInput(path, 'the file is owned by another user', `if you trust it, pass --file ${quoteShellWord(path)}`);
}

import { InvalidInputError, RefusedError } from '../model/errors.ts';
import { fileModeSchema } from './schema/values.ts';
import { type ConfigKeyPath, parseYamlSource, type YamlSource } from './yaml-source.ts';

/*
 * The format of the data that lab stores, and all of its migrations. One number covers everything, in three places:
 *
 * - `format` in a registry entry, which also stands for the journal and the approvals next to it (labs/registry.ts).
 * - `format` in a simulated host's state.json.
 * - The file `format` on a lab's machines, for everything else that is kept there (labs/host-format.ts).
 *
 * Data without a number has format 0, which 2.2.0 and earlier wrote. It is migrated as it is read.
 */

type StoredRecord = Readonly<Record<string, unknown>>;

/** Converts data from one format to the next. */
interface Migration {
  /** Converts a copy of lab.yaml, which the user cannot be asked to edit. */
  readonly labFile: (text: string) => string;
  /** Converts a lab's registry entry, except for its copy of lab.yaml. */
  readonly labEntry: (entry: StoredRecord) => StoredRecord;
  /** Converts a simulated host's state.json. */
  readonly simulatorState: (state: StoredRecord) => StoredRecord;
}

/** The migration at index N converts format N. To change what lab stores, append one. */
const migrations: readonly Migration[] = [
  {
    labFile: (text) => normalizeFileModes(renameScenarios(renameKeys(removeHostCluster(text)))),
    labEntry: markCookbookLab,
    simulatorState: renameCards,
  },
];

/** The format that this version writes. */
export const STORED_FORMAT = migrations.length;

/** A newer version of lab has stored data that this one could misread or damage. */
export class NewerFormatError extends RefusedError {
  constructor(file: string, format: number) {
    super(
      `${file} was written by a newer version of lab (format ${format}; this version reads up to ${STORED_FORMAT})`,
      'upgrade lab on this machine, then repeat the command',
    );
  }
}

/**
 * @param file - the file that has the format, for the message
 * @throws NewerFormatError
 */
export function assertFormatSupported(format: number, file: string): void {
  if (format > STORED_FORMAT) throw new NewerFormatError(file, format);
}

/** Converts a lab's registry entry to the current format. */
export const migrateLabEntry = (stored: StoredRecord, format: number): StoredRecord =>
  migrations.slice(format).reduce((entry, { labEntry }) => labEntry(entry), stored);

/** Converts a simulated host's state.json to the current format. */
export const migrateSimulatorState = (stored: StoredRecord, format: number): StoredRecord =>
  migrations.slice(format).reduce((state, { simulatorState }) => simulatorState(state), stored);

/**
 * Converts a stored copy of lab.yaml to the current format. Invalid YAML is left for the parser to report.
 * @throws RefusedError if the lab has a host cluster
 */
export const migrateLabFile = (stored: string, format = 0): string =>
  migrations.slice(format).reduce((text, { labFile }) => labFile(text), stored);

// Format 0 to 1.

/** `--cookbook` was recorded only as the path of its file. Its labs on real hosts always have a `--host`. */
function markCookbookLab(entry: StoredRecord): StoredRecord {
  const isCookbook = entry.host !== undefined && String(entry.file).endsWith('/examples/document.yaml');
  return isCookbook ? { ...entry, isCookbook } : entry;
}

/** Version 2.0 called a running domain's list of NICs `cards`. */
function renameCards(state: StoredRecord): StoredRecord {
  const rename = (_key: string, value: { readonly cards?: unknown } | null) => {
    if (!Array.isArray(value?.cards)) return value;
    const { cards, ...rest } = value;
    return { ...rest, nics: cards };
  };
  return { ...state, running: JSON.parse(JSON.stringify(state.running), rename) as unknown };
}

/** Version 1.0.0 could cluster the hosts. Such a cluster would restart the guests as they were stopped or removed. */
function removeHostCluster(text: string): string {
  if (!text.includes('hostCluster')) return text;
  const data = tryParse(text)?.data as StoredRecord | undefined;
  const hasHostCluster = data ? (data.hostCluster ?? 'none') !== 'none' : /hostCluster\W+pacemaker/.test(text);
  if (hasHostCluster)
    throw new RefusedError(
      'the lab was built with "hostCluster: pacemaker", which is no longer supported',
      'destroy the lab with version 1.0.0 of lab',
    );
  return replaceAt(text, ['hostCluster'], 'key', /^["']?hostCluster["']?\s*:\s*["']?none["']?[ \t]*,?/, '');
}

/** The keys that version 2.0 renamed. */
const renamedKeys = [
  { parent: ['cluster'], oldName: 'promise', newName: 'expectations' },
  { parent: ['cluster', 'accept'], oldName: 'apart', newName: 'not-colocated' },
  { parent: ['cluster', 'accept'], oldName: 'split', newName: 'partition' },
  { parent: ['cluster', 'accept'], oldName: 'way-back', newName: 'failback' },
];

function renameKeys(stored: string): string {
  let text = stored;
  for (const { parent, oldName, newName } of renamedKeys)
    if (text.includes(oldName)) text = replaceAt(text, [...parent, oldName], 'key', oldName, newName);
  return text;
}

/** The scenario names that version 2 accepted besides the current ones. */
const renamedScenarios = new Map([
  ['at-first', 'initial-health'],
  ['describes-itself', 'meta-data'],
  ['never-ran', 'inactive-resource'],
  ['killed-unnoticed', 'undetected-crash'],
  ['removed-by-hand', 'manual-removal'],
  ['files-gone', 'missing-files'],
  ['port-taken', 'port-in-use'],
  ['keeps-crashing', 'repeated-crash'],
]);

/** A key under `cluster.accept` is `SCENARIO` or `SCENARIO/VIOLATION`. */
function renameScenarios(stored: string): string {
  if (!stored.includes('accept')) return stored;
  const data = tryParse(stored)?.data as StoredRecord | undefined;
  const cluster = data?.cluster as StoredRecord | null | undefined;
  const keys = Object.keys(cluster?.accept ?? {});
  let text = stored;
  for (const key of keys) {
    const renamed = key.replace(/^[^/]+/, (name) => renamedScenarios.get(name) ?? name);
    if (!keys.includes(renamed)) text = replaceAt(text, ['cluster', 'accept', key], 'key', key, renamed);
  }
  return text;
}

/** Version 2.2 took a mode's digits from its value, so it accepted `644.0` and `0x284` for 0644. */
function normalizeFileModes(stored: string): string {
  let text = stored;
  for (const [path, mode] of text.includes('mode') ? listFileModes(tryParse(text)?.data) : [])
    if (!fileModeSchema.safeParse(mode).success) text = replaceAt(text, path, 'value', mode, `0${Number(mode)}`);
  return text;
}

/** Lists the modes in every `files` list below a value, as they were typed. */
function listFileModes(value: unknown, path: ConfigKeyPath = []): readonly (readonly [ConfigKeyPath, string])[] {
  if (typeof value === 'string') return path.at(-3) === 'files' && path.at(-1) === 'mode' ? [[path, value]] : [];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    listFileModes(item, [...path, Array.isArray(value) ? +key : key]),
  );
}

// Editing YAML without reformatting it.

function tryParse(text: string): YamlSource | undefined {
  try {
    return parseYamlSource(text, 'lab.yaml');
  } catch (error) {
    if (error instanceof InvalidInputError) return undefined;
    throw error;
  }
}

/** Replaces the first `before` on the line of a key or value, at or after it. */
function replaceAt(text: string, path: ConfigKeyPath, at: 'key' | 'value', before: string | RegExp, after: string) {
  // Parse again for each edit: an earlier one shifts the columns on its line.
  const source = tryParse(text);
  if (!source?.has(path)) return text;
  const { line = 1, column = 1 } = source.place(path, at);
  // The parser's positions omit a byte order mark, and count a lone CR as a line break.
  const lines = text.replace(/^\uFEFF/, '').split(/\n|\r(?!\n)/);
  const content = lines[line - 1] ?? '';
  return lines
    .with(line - 1, content.slice(0, column - 1) + content.slice(column - 1).replace(before, after))
    .join('\n');
}

import type { ConfigError } from './config-errors.ts';
import { fileModeSchema } from './schema/values.ts';
import { type ConfigKeyPath, parseYamlSource, type YamlSource } from './yaml-source.ts';

/** Maps old scenario names to their 2.0 names (CHANGELOG.md, "Migrating from 1.x"). */
export const renamedScenarios: ReadonlyMap<string, string> = new Map([
  ['split', 'partition'],
  ['way-back', 'failback'],
]);

const renamedKeys = [
  { parent: ['cluster'], oldName: 'promise', newName: 'expectations' },
  { parent: ['cluster', 'accept'], oldName: 'apart', newName: 'not-colocated' },
  ...[...renamedScenarios].map(([oldName, newName]) => ({ parent: ['cluster', 'accept'], oldName, newName })),
];

/** Returns an error for each 1.x key in lab.yaml, naming its replacement. */
export function findRenamedKeys(source: YamlSource): readonly ConfigError[] {
  return renamedKeys
    .filter(({ parent, oldName }) => source.has([...parent, oldName]))
    .map(({ parent, oldName, newName }) => ({
      path: [...parent, oldName],
      at: 'key',
      message: `this key was renamed to ${[...parent, newName].join('.')} in lab 2.0`,
    }));
}

/** Replaces the first `before` at or after a key or value. */
function replaceAt(text: string, path: ConfigKeyPath, at: 'key' | 'value', before: string, after: string): string {
  // Parse again for each edit: an earlier one shifts the columns on its line.
  const source = parseYamlSource(text, 'lab.yaml');
  if (!source.has(path)) return text;
  const { line = 1, column = 1 } = source.place(path, at);
  const lines = text.split('\n');
  const content = lines[line - 1] ?? '';
  return lines
    .with(line - 1, content.slice(0, column - 1) + content.slice(column - 1).replace(before, after))
    .join('\n');
}

/** Lists the modes in every `files` list below a value, as they were typed. */
function listFileModes(value: unknown, path: ConfigKeyPath = []): readonly (readonly [ConfigKeyPath, string])[] {
  if (typeof value === 'string') return path.at(-3) === 'files' && path.at(-1) === 'mode' ? [[path, value]] : [];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    listFileModes(item, [...path, Array.isArray(value) ? +key : key]),
  );
}

/**
 * Updates a copy of lab.yaml that an earlier version stored, which the user cannot be asked to edit.
 * @throws InvalidInputError if the text is not valid YAML
 */
export function migrateStoredLabFile(stored: string): string {
  let text = stored.replace(/\r(?!\n)/g, '\n');
  for (const { parent, oldName, newName } of renamedKeys)
    if (text.includes(oldName)) text = replaceAt(text, [...parent, oldName], 'key', oldName, newName);
  // Version 2.2 took a mode's digits from its value, so it accepted `644.0` and `0x284` for 0644.
  for (const [path, mode] of text.includes('mode') ? listFileModes(parseYamlSource(text, 'lab.yaml').data) : [])
    if (!fileModeSchema.safeParse(mode).success) text = replaceAt(text, path, 'value', mode, `0${Number(mode)}`);
  return text;
}

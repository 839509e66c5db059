import type { ConfigError } from './config-errors.ts';
import { parseYamlSource, type YamlSource } from './yaml-source.ts';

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

/**
 * Renames the 1.x keys in a copy of lab.yaml that lab stored itself, which the user cannot be asked to edit.
 * @throws InvalidInputError if the text is not valid YAML
 */
export function migrateStoredLabFile(text: string): string {
  const lines = text.split(/\r(?!\n)|\n/);
  for (const { parent, oldName, newName } of renamedKeys) {
    if (!text.includes(oldName)) continue;
    // Parse again for each key: an earlier rename shifts the columns on its line.
    const source = parseYamlSource(lines.join('\n'), 'lab.yaml');
    if (!source.has([...parent, oldName])) continue;
    const { line = 1, column = 1 } = source.place([...parent, oldName], 'key');
    const content = lines[line - 1] ?? '';
    lines[line - 1] = content.slice(0, column - 1) + content.slice(column - 1).replace(oldName, newName);
  }
  return lines.join('\n');
}

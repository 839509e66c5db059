import { stripVTControlCharacters } from 'node:util';

/** Formats a duration: `0.3 s`, `12.3 s`, `3 min 12 s`, `1 h 2 min`. */
export function formatElapsed(ms: number): string {
  const seconds = Math.round(ms / 1000);
  // At 99.95 s and above, toFixed(1) would round to 100.0.
  if (ms < 99_950) return `${(ms / 1000).toFixed(1)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
}

/** Formats a byte count: `12 KiB`, `210 MiB`, `1.4 GiB`. */
export function formatBytes(bytes: number): string {
  if (bytes >= 1024 ** 3) return `${(bytes / 1024 ** 3).toFixed(1)} GiB`;
  return bytes >= 1024 ** 2 ? `${Math.round(bytes / 1024 ** 2)} MiB` : `${Math.round(bytes / 1024)} KiB`;
}

/** Replaces control and bidirectional formatting characters with JSON-style escapes. Keeps newlines and tabs. */
export function escapeControlCharacters(text: string): string {
  return text.replace(/[\p{Cc}\p{Bidi_Control}]/gu, (character) =>
    character === '\n' || character === '\t'
      ? character
      : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * Converts terminal output to plain text, removing colours and putting each progress bar update on its own line.
 */
export const stripTerminalCodes = (output: string): string =>
  escapeControlCharacters(stripVTControlCharacters(output).replace(/\r+\n?/g, '\n'));

/** Like `stripTerminalCodes`, but also removes trailing whitespace. */
export const toPlainText = (output: string): string => stripTerminalCodes(output).trimEnd();

/** Indents every non-empty line. */
export function indentLines(text: string, spaces: number): string {
  return text.replace(/^(?=.)/gm, ' '.repeat(spaces));
}

/** Formats a count with its noun: `1 step`, `2 steps`. */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats a list: `2, 3 and 4`. */
export const joinWithAnd = (words: readonly string[]): string => new Intl.ListFormat('en-GB').format(words);

/** Lists up to five names and counts the rest: `a, b, c, d, e and 7 more`. */
export function formatTruncatedList(names: readonly string[]): string {
  const shown = names.slice(0, 5).join(', ');
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown;
}

/** Formats rows as lines of aligned columns separated by two spaces. */
export function formatTable(rows: readonly (readonly string[])[]): readonly string[] {
  const width = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(width(column)))
      .join('  ')
      .trimEnd(),
  );
}

/** Removes all digits, so that messages that differ only in timestamps, PIDs or ports compare as equal. */
export const stripNumbers = (message: string): string => message.replace(/\d+/g, '');

/** Returns the lines in `all` that are not in `others`. Duplicates are counted separately. */
export function subtractLines(all: readonly string[], others: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const line of others) counts.set(line, (counts.get(line) ?? 0) + 1);
  return all.filter((line) => {
    const count = counts.get(line) ?? 0;
    counts.set(line, count - 1);
    return count <= 0;
  });
}

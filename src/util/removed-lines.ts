import { truncateText } from '../model/excerpt.ts';

/** Limits on how much of a file is quoted in a list of destructive changes. */
const maxLines = 10;
const maxLineLength = 100;

const parseSettingLines = (text: string) =>
  text
    .split('\n')
    .map((line) => line.trim().replace(/\s+/g, ' '))
    .filter((line) => line !== '' && !line.startsWith('#'));

/**
 * Describes what overwriting a file would discard: its name, followed by the lines missing from the new content.
 * @param file - the file's display name, including the location of its backup
 * @returns undefined if only comments and whitespace would be lost
 */
export function describeRemovedLines(file: string, before: string, after: string): string | undefined {
  const kept = new Set(parseSettingLines(after));
  const removed = parseSettingLines(before).filter((line) => !kept.has(line));
  if (removed.length === 0) return undefined;
  const shown = removed.slice(0, maxLines).map((line) => truncateText(line, maxLineLength));
  const more = removed.length > maxLines ? [`… and ${removed.length - maxLines} more`] : [];
  return [`these lines in ${file}:`, ...shown, ...more].join('\n      ');
}

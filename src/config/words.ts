import { closest, distance } from 'fastest-levenshtein';

/** The most characters that a message repeats of a text that lab did not write, such as a value of lab.yaml. */
const ENOUGH = 60;

/**
 * Makes a text that lab did not write safe for a terminal: shortens it, and escapes control characters and those that
 * change the writing direction.
 */
export function printable(text: string, most = ENOUGH): string {
  const short = text.length > most ? `${text.slice(0, most)}…` : text;
  return short.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`);
}

export function quoted(text: string): string {
  return `"${printable(text).replaceAll('"', '\\"')}"`;
}

/** Joins names to a list: `debian, copy or virtInstall`. */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} or ${names.at(-1) ?? ''}`;
}

/** Suggests the most similar name: `did you mean "memory"?` for `memroy`. Returns undefined if no name is similar. */
export function didYouMean(written: string, names: readonly string[]): string | undefined {
  if (names.length === 0 || written.length > ENOUGH) return undefined;
  const lower = written.toLowerCase();
  const known = names.map((name) => name.toLowerCase());
  const nearest = closest(lower, known);
  if (distance(lower, nearest) > Math.max(1, Math.floor(nearest.length / 3))) return undefined;
  return `did you mean ${quoted(names.find((name) => name.toLowerCase() === nearest) ?? nearest)}?`;
}

/** Writes a path as `guests.molly.memory`. Quotes unusual parts. */
export function pathWords(path: readonly (string | number)[]): string {
  return path.map((part) => (/^[\w-]{1,63}$/.test(`${part}`) ? part : quoted(`${part}`))).join('.');
}

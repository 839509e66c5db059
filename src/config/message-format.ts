import { closest, distance } from 'fastest-levenshtein';
import { truncateText } from '../model/excerpt.ts';
import { secretPlaceholder } from '../model/secret-layouts.ts';

/** The maximum number of characters of untrusted text, such as a lab.yaml value, to repeat in a message. */
const MAX_EXCERPT_LENGTH = 60;

/** Makes untrusted text safe for a terminal by truncating it and escaping control characters. */
export function toPrintableExcerpt(input: string, maxLength = MAX_EXCERPT_LENGTH): string {
  // A rejected proxy or image reference may have credentials but no scheme.
  const text = input.replace(/^([^\s/:@]+:)[^\s/]+(?=@(?!sha\d))/, `$1${secretPlaceholder}`);
  return truncateText(text, maxLength).replace(
    /[\p{C}\p{Zl}\p{Zp}]/gu,
    (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`,
  );
}

export function quoteForMessage(text: string): string {
  return `"${toPrintableExcerpt(text).replaceAll('"', '\\"')}"`;
}

/** Formats a list of alternatives: `debian, copy or virtInstall`. */
export const joinWithOr = (names: readonly string[]): string =>
  new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(names);

/** Returns a hint such as `did you mean "memory"?` for `memroy`, or undefined if no name is similar. */
export function suggestClosestName(input: string, names: readonly string[]): string | undefined {
  if (names.length === 0 || input.length > MAX_EXCERPT_LENGTH) return undefined;
  const lower = input.toLowerCase();
  const known = names.map((name) => name.toLowerCase());
  const nearest = closest(lower, known);
  if (distance(lower, nearest) > Math.max(1, Math.floor(nearest.length / 3))) return undefined;
  return `did you mean ${quoteForMessage(names.find((name) => name.toLowerCase() === nearest) ?? nearest)}?`;
}

/** Formats a key path as `guests.molly.memory`, quoting unusual segments. */
export function formatKeyPath(path: readonly (string | number)[]): string {
  return path.map((part) => (/^[\w-]{1,63}$/.test(`${part}`) ? part : quoteForMessage(`${part}`))).join('.');
}

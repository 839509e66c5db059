import { isDeepStrictEqual } from 'node:util';
import { invalidInput, InvalidInputError, type Diagnostic, getLocationAtOffset } from '../model/errors.ts';

/*
 * Xen domain config files. xm executes them as Python, while xl has its own parser. lab reads and edits only
 * statements that mean the same to both: `key += list`, and `key = value` where the value is a string, an integer
 * or a list of strings. Everything else is left untouched.
 */

const STRING = String.raw`"[^"\\\n]*(?:\\[^\n][^"\\\n]*)*"|'[^'\\\n]*(?:\\[^\n][^'\\\n]*)*'`;
const COMMENT = String.raw`#[^\n]*`;
/** Whitespace, including backslash line continuations. */
const SPACE = String.raw`(?:[ \t]|\\\r?\n)*`;
/** Whitespace and comments between list items. A list may span several lines. */
const GAP = String.raw`(?:\s|\\\r?\n|${COMMENT}\n)*`;
const LIST = String.raw`\[${GAP}(?:(?:${STRING})${GAP},${GAP})*(?:(?:${STRING})${GAP})?\]`;
/** Integers may be octal (010) or hexadecimal (0x10). */
const VALUE = String.raw`${STRING}|0[0-7]*|0[xX][\da-fA-F]+|[1-9]\d*|${LIST}`;

/**
 * Matches `key = value` up to the end of the line, or up to a semicolon followed by another statement. The first
 * line may start with a byte order mark (\uFEFF). The `m` flag is avoided because JavaScript recognises line
 * terminators that Python does not.
 */
const ASSIGNMENT = [
  String.raw`(?<before>(?<=^\uFEFF?|[\n;])(?<indent>[ \t]*)(?<key>[A-Za-z_]\w*)${SPACE}(?<adds>\+)?=${SPACE})`,
  String.raw`(?<source>${VALUE})`,
  String.raw`(?:(?:${SPACE};)?${SPACE}(?:#[^\n]*?)?(?=\r*(?:\n|$))|(?=${SPACE};))`,
].join('');
/** A triple-quoted Python string, which may span several lines. */
const LONG_STRING = String.raw`"""[^]*?"""|'''[^]*?'''`;
/** An identifier anywhere else in the file, where Python code may modify the key of that name. */
const NAME = String.raw`(?<![\w.])(?<name>[A-Za-z_]\w*)`;
/** The start of an unterminated string. What follows it on the line is not known to be a statement. */
const STRAY_QUOTE = `["']`;
/** Comments and strings are matched before NAME, so identifiers inside them are ignored. */
const TOKENS = new RegExp([ASSIGNMENT, COMMENT, LONG_STRING, STRING, STRAY_QUOTE, NAME].join('|'), 'g');
/** Python code that can set any key, even one that the file never mentions. */
const DYNAMIC_CODE = /^(?:execfile|exec|globals|locals|vars)\b|^import\s*\*/;
const STRINGS_AND_COMMENTS = new RegExp(`${STRING}|${COMMENT}`, 'g');

/**
 * Matches the start of a Python block. If there is one, indented assignments may not run, so their values are
 * unknown.
 */
const BLOCK = /^[ \t]*(?:if|for|while|def|try|with)\b/m;

export type DomainConfigValue = string | number | readonly string[];

/** The last assignment to a key. */
interface Entry {
  /** The offset in the text. */
  readonly start: number;
  /** The offsets of its lines. Semicolon-separated statements share this object. */
  readonly lines: { readonly start: number; end: number };
  /** Undefined if the key is not set by a plain `key = value`. */
  readonly value: DomainConfigValue | undefined;
  /** The parts of the assignment: `name = ` and `"molly"`. */
  readonly before: string;
  readonly source: string;
  /** For `+=`: the assignment that this one adds to. `value` has the items of both. */
  readonly earlier?: Entry;
}

/**
 * Parses a Xen domain config file into the last assignment to each key.
 * @param file - the filename to show in messages
 * @throws InvalidInputError if the text is in another format
 */
export function parseDomainFile(text: string, file: string): ReadonlyMap<string, Entry> {
  // These leading characters indicate JSON, a xend S-expression or XML.
  if (/^[[{(<]/.test(text.replace(/^(?:\s+|#[^\n]*)*/, ''))) {
    const hint = 'domain config files contain lines such as name = "molly" and are usually in /etc/xen';
    throw invalidInput(file, 'not a Xen domain config file', hint);
  }
  const hasBlocks = BLOCK.test(text);
  const entries = new Map<string, Entry>();
  // The offset of the last code that can set any key, which invalidates all earlier assignments.
  let lastDynamicCode = 0;
  let previous: { readonly lines: Entry['lines']; readonly runs: boolean } | undefined;
  for (const { 0: match, index: start, groups = {} } of text.matchAll(TOKENS)) {
    const { key, name, indent, adds, before = '', source = '' } = groups;
    // A statement after a semicolon runs if the preceding assignment does. After any other code, this is unknown.
    const followsSemicolon = key !== undefined && text[start - 1] === ';';
    const lines = (followsSemicolon ? previous?.lines : undefined) ?? { start, end: start };
    const runs = followsSemicolon ? previous?.runs === true : !hasBlocks || indent === '';
    previous = key === undefined ? undefined : { lines, runs };
    lines.end = start + match.length;
    if (key !== undefined) {
      const assigned = runs ? parseValue(source) : undefined;
      const earlier = adds ? entries.get(key) : undefined;
      // Python code between the two may have changed the earlier list.
      const earlierValue = earlier && earlier.start >= lastDynamicCode ? earlier.value : undefined;
      const value = adds ? concatLists(earlierValue, assigned) : assigned;
      entries.set(key, { start, lines, value, before, source, earlier });
    } else if (name !== undefined) {
      if (DYNAMIC_CODE.test(text.slice(start, start + 20))) lastDynamicCode = start;
      entries.set(name, { start, lines, value: undefined, before, source });
    }
  }
  for (const [key, entry] of entries)
    if (entry.start < lastDynamicCode) entries.set(key, { ...entry, value: undefined });
  return entries;
}

const concatLists = (first?: DomainConfigValue, second?: DomainConfigValue) =>
  typeof first === 'object' && typeof second === 'object' ? [...first, ...second] : undefined;

/**
 * Parses the values in a domain config file. Keys set by Python code map to undefined.
 * @throws InvalidInputError if the text is in another format
 */
export const parseDomainFileValues = (text: string, file: string): ReadonlyMap<string, DomainConfigValue | undefined> =>
  new Map([...parseDomainFile(text, file)].map(([key, { value }]) => [key, value]));

function parseValue(source: string): DomainConfigValue {
  // In Python 2, 010 is octal. JavaScript reads it as octal only if it is written 0o10.
  if (/^\d/.test(source)) return Number(source.replace(/^0(?=\d)/, '0o'));
  const strings = (source.match(STRINGS_AND_COMMENTS) ?? [])
    .filter((part) => !part.startsWith('#'))
    .map((part) => part.slice(1, -1).replace(/\\(["'\\])/g, '$1'));
  return source.startsWith('[') ? strings : (strings[0] ?? '');
}

/** The values to set. Missing keys are appended in this order, and all other keys are left unchanged. */
export type DomainEdits = Readonly<Record<string, DomainConfigValue | undefined>>;

export interface DomainEditOptions {
  readonly file: string;
  /** Whether to keep the old lines as comments above the new ones, as the cookbook does. */
  readonly annotate: boolean;
  /** Comments to write above the new line of a key, one line each, without `#`. Used only with `annotate`. */
  readonly notes?: Readonly<Record<string, readonly string[]>>;
}

/**
 * Edits an xm or xl domain config file, changing only the lines whose values differ.
 * @throws InvalidInputError if Python code sets one of the keys, a string contains control characters, or the file
 *   is in another format
 */
export function editDomainFile(
  text: string,
  edits: DomainEdits,
  { file, annotate, notes = {} }: DomainEditOptions,
): string {
  const entries = parseDomainFile(text, file);
  const lineBreak = /\r(?:\n|$)/.test(text) ? '\r\n' : '\n';
  const diagnostics: Diagnostic[] = [];
  const splices: { start: number; end: number; text: string }[] = [];
  /** The comments to insert above each line, keyed by the line's offset. */
  const comments = new Map<number, readonly string[]>();
  const added: string[] = [];
  for (const [key, value] of Object.entries(edits)) {
    const entry = entries.get(key);
    if (value === undefined || (entry && isDeepStrictEqual(entry.value, value))) continue;
    const remarks = annotate ? (notes[key] ?? []).map(commentOut) : [];
    if (!entry) {
      added.push(...remarks, `${key} = ${renderValue(value, file)}`);
    } else if (entry.value === undefined) {
      const message = `\`${key}\` is not a plain string, number or list`;
      const where = 'after any Python code (lab does not execute Python)';
      const hint = `add \`${key} = …\` with a literal value ${where}`;
      diagnostics.push({ place: getLocationAtOffset(text, entry.start, file), message, hint });
    } else {
      for (const [{ start, lines, before, source }, part] of splitAcrossAssignments(entry, value)) {
        if (isDeepStrictEqual(parseValue(source), part)) continue;
        const inPlace = annotate ? undefined : editListInPlace(source, part, file, lineBreak);
        const old = comments.get(lines.start) ?? (annotate ? getLines(text, lines).map(commentOut) : []);
        comments.set(lines.start, [...old, ...(annotate || inPlace ? remarks : extractComments(source))]);
        const valueStart = start + before.length;
        const rendered = inPlace ?? renderValue(part, file, source).replaceAll('\n', lineBreak);
        splices.push({ start: valueStart, end: valueStart + source.length, text: rendered });
      }
    }
  }
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
  for (const [start, lines] of comments)
    splices.push({ start, end: start, text: lines.map((line) => line + lineBreak).join('') });

  // Apply the splices back to front, because their offsets refer to the original text.
  let edited = splices
    .toSorted((a, b) => a.start - b.start)
    .reduceRight(
      (rest, { start, end, text: replacement }) => rest.slice(0, start) + replacement + rest.slice(end),
      text,
    );
  // A trailing backslash would continue onto the appended line.
  const needsLineBreak = edited !== '' && (!edited.endsWith('\n') || /\\\r?\n$/.test(edited));
  if (added.length > 0 && needsLineBreak) edited += lineBreak;
  return edited + added.map((line) => line + lineBreak).join('');
}

/** Distributes a value over `key = …` and each `key += …`. New items go to the last assignment. */
function splitAcrossAssignments(
  entry: Entry,
  value: DomainConfigValue,
): readonly (readonly [Entry, DomainConfigValue])[] {
  const { earlier } = entry;
  if (typeof earlier?.value !== 'object' || typeof value !== 'object') return [[entry, value]];
  const { length } = earlier.value;
  return [...splitAcrossAssignments(earlier, value.slice(0, length)), [entry, value.slice(length)]];
}

/**
 * Updates and appends list items, preserving the layout, comments and other items.
 * @returns undefined unless the old value is a non-empty list and the new list is at least as long
 */
function editListInPlace(
  source: string,
  value: DomainConfigValue,
  file: string,
  lineBreak: string,
): string | undefined {
  const old = parseValue(source);
  if (typeof old !== 'object' || typeof value !== 'object' || old.length === 0 || value.length < old.length)
    return undefined;
  let count = 0;
  let last = { start: 0, end: 0 };
  const edited = source.replace(STRINGS_AND_COMMENTS, (part, start: number) => {
    if (part.startsWith('#')) return part;
    const n = count++;
    last = { start, end: start + part.length };
    return value[n] === old[n] ? part : renderValue(value[n] ?? '', file);
  });
  const added = value.slice(old.length).map((item) => renderValue(item, file));
  if (added.length === 0) return edited;
  const rest = source.slice(last.end);
  const head = edited.slice(0, -rest.length);
  const indent = source.slice(source.lastIndexOf('\n', last.start) + 1, last.start);
  const gap = indent.trim() === '' ? lineBreak + indent : ' ';
  // A comment after the last item stays with it.
  const [, comma, comment] = /^(?:[ \t]*(,))?([ \t]*#[^\n]*?)\r*\n/.exec(rest) ?? [];
  if (comment === undefined) return [head, ...added].join(`,${gap}`) + rest;
  const below = gap === ' ' ? `${lineBreak}  ` : gap;
  const afterComment = rest.slice(rest.indexOf(comment) + comment.length);
  return `${head},${comment}${below}${added.join(`,${below}`)}${comma ?? ''}${afterComment}`;
}

/** Returns the lines between two offsets, including the remainder of the last line. */
function getLines(text: string, { start, end }: Entry['lines']): readonly string[] {
  const [rest = ''] = /^[^\n]*?(?=\r*(?:\n|$))/.exec(text.slice(end)) ?? [];
  return (text.slice(start, end) + rest).split(/\r?\n/);
}

const commentOut = (line: string) => (line.trim() === '' ? `#${line}` : `# ${line}`);

/** Returns the comments inside a list. They are moved above the assignment, since the rewritten list has none. */
function extractComments(source: string): readonly string[] {
  const parts = source.match(STRINGS_AND_COMMENTS) ?? [];
  return parts.filter((part) => part.startsWith('#')).map((comment) => comment.trimEnd());
}

/**
 * Renders a value as a Python literal.
 * @param oldSource - the previous literal; if it was a multi-line list, the new list has one item per line
 */
function renderValue(value: DomainConfigValue, file: string, oldSource = ''): string {
  if (typeof value === 'number') return String(value);
  if (typeof value !== 'string') {
    const items = value.map((item) => renderValue(item, file));
    return oldSource.includes('\n')
      ? ['[', ...items.map((item) => `  ${item},`), ']'].join('\n')
      : `[ ${items.join(', ')} ]`;
  }
  if (!/[\p{Cc}\p{Cs}]/u.test(value)) return `"${value.replace(/["\\]/g, '\\$&')}"`;
  const message = `${JSON.stringify(value)} contains a control character`;
  throw invalidInput(file, message, 'domain config files support only single-line strings');
}

import { isDeepStrictEqual } from 'node:util';
import { invalidInput, InvalidInputError, type Diagnostic, getLocationAtOffset } from '../model/errors.ts';
import {
  decodeAtom,
  type DomainLine,
  type DomainToken,
  getTokenEnd,
  type LiteralAssignment,
  parseLiteralAssignment,
  splitDomainFile,
} from './domain-syntax.ts';

/*
 * Reads and edits Xen domain config files. lab understands every assignment that xl accepts. xm also executes
 * Python code, which lab leaves untouched: a key that the code may set has an unknown value.
 */

/** A list holds the text of its strings and numbers, as in xl. Nested lists, which only vnuma uses, are flattened. */
export type DomainConfigValue = string | number | readonly string[];

interface Assignment extends LiteralAssignment {
  readonly line: DomainLine;
}

/** What a file says about a key. */
interface Entry {
  /** The offset of the last statement that sets the key, or of the code that may set it. */
  readonly start: number;
  /** Undefined if it is unknown. */
  readonly value: DomainConfigValue | undefined;
  /** The last `key = …` and each `key += …` after it. Empty if code may have set the key since. */
  readonly assignments: readonly Assignment[];
}

/** Python code that can set any key, even one that the file never mentions. */
const isDynamicCode = ({ text }: DomainToken, next?: DomainToken) =>
  ['execfile', 'exec', 'globals', 'locals', 'vars'].includes(text) || (text === 'import' && next?.text === '*');

const blockKeywords = ['if', 'for', 'while', 'def', 'class', 'try', 'with'];
const bindingKeywords = ['for', 'import', 'del', 'def', 'class', 'as', 'except', 'global'];

const startsBlock = ({ statements: [tokens = []] }: DomainLine) =>
  blockKeywords.includes(tokens[0]?.text ?? '') && !parseLiteralAssignment(tokens);

/** Returns the index of the first token from which a Python statement cannot assign to a name. */
function findReadOnlyPart(tokens: readonly DomainToken[]): number {
  if (tokens.some(({ text }) => bindingKeywords.includes(text))) return tokens.length;
  return tokens.findLastIndex(({ kind, text }) => kind === 'operator' && text.endsWith('=')) + 1;
}

/** Follows the statements in order, and collects the assignments that determine each key. */
function traceAssignments(text: string, lines: readonly DomainLine[]) {
  const hasBlocks = lines.some(startsBlock);
  const keys = new Map<string, { start: number; assignments: Assignment[] }>();
  /** The offset of the last code that can set any key. */
  let dynamicCodeStart: number | undefined;
  const assign = (assignment: Assignment) => {
    const { text: key, start } = assignment.key;
    const earlier = keys.get(key);
    if (assignment.operator.text === '=' || (!earlier && dynamicCodeStart === undefined))
      return keys.set(key, { start, assignments: [assignment] });
    const assignments = earlier && earlier.start > (dynamicCodeStart ?? -1) ? earlier.assignments : [];
    if (assignments.length > 0) assignments.push(assignment);
    return keys.set(key, { start, assignments });
  };
  for (const line of lines) {
    // An indented statement may be in a block that does not run, and so may one that follows code on its line.
    let runs = !hasBlocks || !/[ \t\f]/.test(text.charAt(line.start));
    for (const tokens of line.statements) {
      const assignment = runs && parseLiteralAssignment(tokens);
      if (assignment) {
        assign({ ...assignment, line });
        continue;
      }
      runs = false;
      const readOnlyPart = findReadOnlyPart(tokens);
      for (const [n, token] of tokens.entries()) {
        if (token.kind !== 'name' || tokens[n - 1]?.text === '.') continue;
        if (isDynamicCode(token, tokens[n + 1])) dynamicCodeStart = token.start;
        const [name = ''] = token.text.split('.', 1);
        // Code that can see a list can change it, but strings and numbers are immutable.
        const isOnlyRead = n >= readOnlyPart && keys.get(name)?.assignments[0]?.depth === 0;
        if (!isOnlyRead) keys.set(name, { start: token.start, assignments: [] });
      }
    }
  }
  return { keys, dynamicCodeStart };
}

/** Returns undefined if xl and Python would disagree about the value, or both reject it. */
function evaluate(assignments: readonly LiteralAssignment[]): DomainConfigValue | undefined {
  const atoms = assignments.flatMap((assignment) => assignment.atoms);
  const texts = atoms.map(decodeAtom);
  if (assignments.length === 0 || !texts.every((text) => text !== undefined)) return undefined;
  if (assignments.every(({ depth }) => depth > 0)) return texts;
  if (assignments.some(({ depth }) => depth > 0)) return undefined;
  const text = texts.join('');
  if (atoms.some(({ kind }) => kind === 'string')) return text;
  // Python adds numbers, and xl joins their digits.
  if (atoms.length > 1) return undefined;
  // xl does not read `key += 1` as a number.
  if (assignments[0]?.operator.text === '+=') return text;
  // 010 is octal. JavaScript reads it as octal only if it is written 0o10.
  const number = /^(?:\d+|0x.+)$/i.test(text) ? Number(text.replace(/^0(?=\d)/, '0o')) : NaN;
  return Number.isSafeInteger(number) ? number : text;
}

/**
 * Reads any text as a domain config file, without rejecting it.
 * @param file - the filename to show in messages
 */
export function inspectDomainFile(text: string, file: string) {
  const { lines, problem } = splitDomainFile(text);
  const { keys, dynamicCodeStart } = traceAssignments(text, lines);
  const entries = new Map<string, Entry>();
  for (const [key, { start, assignments: all }] of keys) {
    const assignments = start > (dynamicCodeStart ?? -1) ? all : [];
    entries.set(key, { start, assignments, value: evaluate(assignments) });
  }
  const locate = (offset: number) => getLocationAtOffset(text, offset, file);
  const tokens = lines.flatMap(({ statements }) => statements.flat());
  return {
    entries: entries as ReadonlyMap<string, Entry>,
    /** The first character, which tells other formats apart. Comments and whitespace do not count. */
    firstCharacter: tokens[0]?.text[0],
    /** The names that are followed by `=` or `+=`, even in code and after a syntax error. */
    assignedKeys: new Set(tokens.filter((_, n) => /^\+?=$/.test(tokens[n + 1]?.text ?? '')).map(({ text }) => text)),
    /** The first thing that neither xl nor xm would accept. The entries cannot be trusted if there is one. */
    syntaxError: problem && { place: locate(problem.start), message: problem.message, hint: problem.hint },
    /** Explains why a key's value is unknown. Returns undefined if it is known, or certainly not set. */
    explainUnknown(key: string): Diagnostic | undefined {
      const entry = entries.get(key);
      const start = entry?.start ?? dynamicCodeStart;
      if (start === undefined || entry?.value !== undefined) return undefined;
      return {
        place: locate(start),
        message: entry ? `\`${key}\` is not a plain string, number or list` : `this Python code may set \`${key}\``,
        hint: `add \`${key} = …\` with a literal value after any Python code (lab does not execute Python)`,
      };
    },
  };
}

export type InspectedDomainFile = ReturnType<typeof inspectDomainFile>;

/** @throws InvalidInputError if the text is in another format or has a syntax error */
function inspectValidDomainFile(text: string, file: string): InspectedDomainFile {
  const inspected = inspectDomainFile(text, file);
  // These leading characters indicate JSON, a xend S-expression or XML.
  if (/[[{(<]/.test(inspected.firstCharacter ?? '')) {
    const hint = 'domain config files contain lines such as name = "molly" and are usually in /etc/xen';
    throw invalidInput(file, 'not a Xen domain config file', hint);
  }
  if (inspected.syntaxError) throw new InvalidInputError([inspected.syntaxError]);
  return inspected;
}

/**
 * Parses a Xen domain config file into what it says about each key.
 * @param file - the filename to show in messages
 * @throws InvalidInputError if the text is in another format or has a syntax error
 */
export const parseDomainFile = (text: string, file: string): ReadonlyMap<string, Entry> =>
  inspectValidDomainFile(text, file).entries;

/**
 * Parses the values in a domain config file. Keys set by Python code map to undefined.
 * @throws InvalidInputError if the text is in another format or has a syntax error
 */
export const parseDomainFileValues = (text: string, file: string): ReadonlyMap<string, DomainConfigValue | undefined> =>
  new Map([...parseDomainFile(text, file)].map(([key, { value }]) => [key, value]));

/** The values to set. Missing keys are appended in this order, and all other keys are left unchanged. */
export type DomainEdits = Readonly<Record<string, DomainConfigValue | undefined>>;

export interface DomainEditOptions {
  readonly file: string;
  /** Whether to keep the old lines as comments above the new ones, as the cookbook does. */
  readonly annotate: boolean;
  /** Comments to write above the new line of a key, one line each, without `#`. Used only with `annotate`. */
  readonly notes?: Readonly<Record<string, readonly string[]>>;
}

/** Replaces the text between two offsets. */
interface Splice {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/**
 * Edits an xm or xl domain config file, changing only the lines whose values differ.
 * @throws InvalidInputError if Python code sets one of the keys, a string contains control characters, or the file
 *   is in another format or has a syntax error
 */
export function editDomainFile(
  text: string,
  edits: DomainEdits,
  { file, annotate, notes = {} }: DomainEditOptions,
): string {
  const inspected = inspectValidDomainFile(text, file);
  const lineBreak = /\r(?:\n|$)/.test(text) ? '\r\n' : '\n';
  const diagnostics: Diagnostic[] = [];
  const splices: Splice[] = [];
  /** The comments to insert above each line. */
  const comments = new Map<DomainLine, string[]>();
  const added: string[] = [];
  for (const [key, value] of Object.entries(edits)) {
    const entry = inspected.entries.get(key);
    if (value === undefined || (entry && isDeepStrictEqual(entry.value, value))) continue;
    const remarks = annotate ? (notes[key] ?? []).map(commentOut) : [];
    // A literal can be replaced without knowing its value, unless the caller may have meant to keep its items.
    const isReplaceable = typeof value !== 'object' && entry?.assignments.length === 1;
    const unknown = isReplaceable ? undefined : entry && inspected.explainUnknown(key);
    if (!entry) added.push(...remarks, `${key} = ${renderValue(value, file)}`);
    else if (unknown) diagnostics.push(unknown);
    else {
      for (const [assignment, part] of splitAcrossAssignments(entry.assignments, value)) {
        const { line, operator, start, end } = assignment;
        const inPlace = annotate ? undefined : editListInPlace(text, assignment, part, file, lineBreak);
        const rendered = () => renderValue(part, file, text.slice(start, end)).replaceAll('\n', lineBreak);
        // A list that is written anew loses its comments, so they move above the assignment.
        const moved = () => splitDomainFile(text.slice(start, end)).lines.flatMap((literal) => literal.comments);
        const above = comments.getOrInsertComputed(line, () =>
          annotate ? text.slice(line.start, line.end).split(/\r?\n/).map(commentOut) : [],
        );
        for (const remark of annotate || inPlace ? remarks : moved().map((comment) => comment.text.trimEnd()))
          above.push(remark);
        if (operator.text === '+=' && !isListEdit(entry.assignments, value))
          splices.push({ start: operator.start, end: getTokenEnd(operator), text: '=' });
        splices.push({ start, end, text: inPlace ?? rendered() });
      }
    }
  }
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
  for (const [{ start }, lines] of comments)
    splices.push({ start, end: start, text: lines.map((line) => line + lineBreak).join('') });

  let edited = applySplices(text, { start: 0, end: text.length }, splices);
  // A trailing backslash would continue onto the appended line.
  const needsLineBreak = edited !== '' && (!edited.endsWith('\n') || /\\\r?\n$/.test(edited));
  if (added.length > 0 && needsLineBreak) edited += lineBreak;
  return edited + added.map((line) => line + lineBreak).join('');
}

/** Returns a range of the text, with the splices applied. */
function applySplices(text: string, range: Omit<Splice, 'text'>, splices: readonly Splice[]): string {
  const sorted = splices.toSorted((a, b) => a.start - b.start);
  const pieces = sorted.map((splice, n) => text.slice(sorted[n - 1]?.end ?? range.start, splice.start) + splice.text);
  return pieces.join('') + text.slice(sorted.at(-1)?.end ?? range.start, range.end);
}

const isListEdit = (assignments: readonly Assignment[], value: DomainConfigValue): value is readonly string[] =>
  typeof value === 'object' && assignments[0]?.depth !== 0;

/**
 * Distributes a list over `key = …` and each `key += …`, and returns those that change. New items go to the last
 * assignment, which also takes the whole of any other value.
 */
function splitAcrossAssignments(
  assignments: readonly Assignment[],
  value: DomainConfigValue,
): readonly (readonly [Assignment, DomainConfigValue])[] {
  if (!isListEdit(assignments, value)) return assignments.slice(-1).map((assignment) => [assignment, value]);
  let count = 0;
  return assignments.flatMap((assignment, n) => {
    const part = value.slice(count, n === assignments.length - 1 ? undefined : count + assignment.atoms.length);
    count += part.length;
    return isDeepStrictEqual(evaluate([assignment]), part) ? [] : [[assignment, part] as const];
  });
}

/**
 * Updates and appends list items, preserving the layout, comments and other items.
 * @returns the new literal, or undefined unless the old one is a flat, non-empty list and the new list is at least
 *   as long
 */
function editListInPlace(
  text: string,
  { start, end, depth, atoms }: Assignment,
  value: DomainConfigValue,
  file: string,
  lineBreak: string,
): string | undefined {
  const last = atoms.at(-1);
  if (depth !== 1 || !last || typeof value !== 'object' || value.length < atoms.length) return undefined;
  const splices = atoms.flatMap((atom, n) => {
    const item = value[n] ?? '';
    if (item === decodeAtom(atom)) return [];
    return { start: atom.start, end: getTokenEnd(atom), text: renderValue(item, file) };
  });
  const head = applySplices(text, { start, end: getTokenEnd(last) }, splices);
  const rest = text.slice(getTokenEnd(last), end);
  const added = value.slice(atoms.length).map((item) => renderValue(item, file));
  if (added.length === 0) return head + rest;
  const indent = text.slice(Math.max(start, text.lastIndexOf('\n', last.start) + 1), last.start);
  const gap = indent.trim() === '' ? lineBreak + indent : ' ';
  // A comment after the last item stays with it.
  const [beforeLineBreak = '', comma = '', comment] = /^(?:[ \t]*(,))?([ \t]*#[^\n]*(?<!\r))/.exec(rest) ?? [];
  if (comment === undefined) return [head, ...added].join(`,${gap}`) + rest;
  const below = gap === ' ' ? `${lineBreak}  ` : gap;
  return `${head},${comment}${below}${added.join(`,${below}`)}${comma}${rest.slice(beforeLineBreak.length)}`;
}

const commentOut = (line: string) => (line.trim() === '' ? `#${line}` : `# ${line}`);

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
  const escaped = value.replace(/["\\]/g, '\\$&').replaceAll('\t', '\\t');
  if (!/[\p{Cc}\p{Cs}]/u.test(escaped)) return `"${escaped}"`;
  const message = `${JSON.stringify(value)} contains a control character`;
  throw invalidInput(file, message, 'domain config files support only single-line strings');
}

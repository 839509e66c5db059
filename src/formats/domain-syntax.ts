import type { Hint } from '../model/hint.ts';

/*
 * Splits a Xen domain config file into statements. xl has its own grammar (xl.cfg(5), and libxlu_cfg_y.y in Xen),
 * while xm executes the file as Python 2. Every statement that xl accepts is an assignment of a literal. Anything
 * else is kept as a list of tokens.
 */

export interface DomainToken {
  readonly kind: (typeof tokenPatterns)[number][0];
  readonly text: string;
  /** The offset in the file. */
  readonly start: number;
}

/** `key = literal` or `key += literal`. */
export interface LiteralAssignment {
  readonly key: DomainToken;
  readonly operator: DomainToken;
  /** The offsets of the literal. */
  readonly start: number;
  readonly end: number;
  /** 0 for a string or number, 1 for a list, and more for nested lists. */
  readonly depth: number;
  /** The literal's strings and numbers. */
  readonly atoms: readonly DomainToken[];
}

/** A logical line, which continues after a backslash and inside brackets. */
export interface DomainLine {
  /** The offsets of the line, including its indentation but not its line break. */
  readonly start: number;
  readonly end: number;
  /** The tokens of each semicolon-separated statement, without comments and whitespace. */
  readonly statements: readonly (readonly DomainToken[])[];
  readonly comments: readonly DomainToken[];
}

/** Something that neither xl nor Python accepts. */
export interface DomainSyntaxDiagnostic {
  readonly start: number;
  readonly message: string;
  readonly hint: Hint;
}

const quoted = (quote: string) => String.raw`${quote}[^${quote}\\\n]*(?:\\(?:\r\n|[^])[^${quote}\\\n]*)*`;

/** An unterminated string takes all that its pattern has scanned, so that no text is scanned twice. */
const tokenPatterns = [
  ['space', String.raw`[ \t\f]+|\\\r?\n|^\uFEFF`],
  ['newline', String.raw`\r*\n|\r+$`],
  ['comment', String.raw`#(?:[^\r\n]|\r+(?![\r\n]|$))*`],
  ['longString', String.raw`"""(?:\\[^]|[^\\])*?"""|'''(?:\\[^]|[^\\])*?'''`],
  ['openLongString', String.raw`(?:"""|''')[^]*`],
  ['string', `${quoted('"')}"|${quoted("'")}'`],
  ['openString', `${quoted('"')}|${quoted("'")}`],
  ['name', String.raw`[A-Za-z_][\w.]*`],
  ['number', String.raw`\d\w*`],
  ['operator', String.raw`[-+*/%&|^<>=!]=|[-+*/%&|^<>=~@.,:;()[\]{}\x60]`],
  ['invalid', String.raw`\r+|[^]`],
] as const;
const tokenPattern = new RegExp(tokenPatterns.map(([, pattern]) => `(${pattern})`).join('|'), 'gu');

function* tokenize(text: string): Generator<DomainToken> {
  for (const match of text.matchAll(tokenPattern)) {
    const [kind] = tokenPatterns.find((_, n) => match[n + 1] !== undefined) ?? ['invalid'];
    yield { kind, text: match[0], start: match.index };
  }
}

export const getTokenEnd = ({ start, text }: DomainToken): number => start + text.length;

/** The characters that word processors, web pages and other systems bring into a file. */
const characterNames: readonly (readonly [RegExp, string, string])[] = [
  [/\u00A0|\u202F/, 'no-break space', 'replace it with an ordinary space'],
  [/\r/, 'carriage return', 'save the file with Unix line endings'],
  [/\0/, 'NUL character', 'save the file as UTF-8 text'],
  [/[\u2018-\u201F]/, 'typographic quotation mark', 'replace it with " or \''],
  [/[\p{Z}\p{C}]/u, 'invisible character', 'remove it'],
];

function describeInvalidCharacter({ text, start }: Pick<DomainToken, 'text' | 'start'>): DomainSyntaxDiagnostic {
  const [, name = `character ${text}`, hint = 'remove it, or put the value in quotes'] =
    characterNames.find(([pattern]) => pattern.test(text)) ?? [];
  const codePoint = (text.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return { start, message: `unexpected ${name} (U+${codePoint})`, hint };
}

const closingBrackets = new Map(Object.entries({ '[': ']', '(': ')', '{': '}' }));

/** Checks one token, and updates the stack of open brackets. */
function checkToken(token: DomainToken, brackets: DomainToken[]): DomainSyntaxDiagnostic | undefined {
  const { kind, text, start } = token;
  if (kind === 'invalid') return describeInvalidCharacter(token);
  if (kind === 'openString' || kind === 'openLongString')
    return { start, message: 'unterminated string', hint: 'add the closing quotation mark' };
  if (kind !== 'operator') return undefined;
  if (closingBrackets.has(text)) brackets.push(token);
  else if (/[\])}]/.test(text) && closingBrackets.get(brackets.pop()?.text ?? '') !== text)
    return { start, message: `unmatched ${text}`, hint: 'check the brackets before it' };
  return undefined;
}

/** Splits a file into lines and statements. It carries on after a syntax error, and reports the first. */
export function splitDomainFile(text: string): {
  readonly lines: readonly DomainLine[];
  readonly problem?: DomainSyntaxDiagnostic;
} {
  // With carriage returns alone as line breaks, the first comment would hide the rest of the file.
  if (!text.includes('\n') && /\r[^\r]/.test(text)) {
    const problem = describeInvalidCharacter({ text: '\r', start: text.indexOf('\r') });
    return { ...splitDomainFile(text.replaceAll('\r', '\n')), problem };
  }
  const lines: DomainLine[] = [];
  const brackets: DomainToken[] = [];
  let problem: DomainSyntaxDiagnostic | undefined;
  let start = text.startsWith('\uFEFF') ? 1 : 0;
  let statements: DomainToken[][] = [[]];
  let comments: DomainToken[] = [];
  const endLine = (end: number) => {
    const nonEmpty = statements.filter((tokens) => tokens.length > 0);
    if (nonEmpty.length > 0) lines.push({ start, end, statements: nonEmpty, comments });
    statements = [[]];
    comments = [];
  };
  for (const token of tokenize(text)) {
    const found = checkToken(token, brackets);
    problem ??= found;
    if (token.kind === 'comment') comments.push(token);
    else if (token.kind === 'newline' && brackets.length === 0) {
      endLine(token.start);
      start = getTokenEnd(token);
    } else if (token.text === ';' && brackets.length === 0) statements.push([]);
    else if (!['space', 'newline', 'invalid'].includes(token.kind)) statements.at(-1)?.push(token);
  }
  endLine(text.length);
  const [open] = brackets;
  problem ??= open && { start: open.start, message: `unclosed ${open.text}`, hint: 'add the closing bracket' };
  return { lines, problem };
}

/** xl takes any word of these characters as a number, and reads it as a string unless the key needs a number. */
const isAtom = ({ kind, text }: DomainToken) =>
  kind === 'string' || (kind === 'number' && /^(?:[\da-fx]+|0[xX][\da-fA-F]+)$/.test(text));

/** Returns undefined unless the statement assigns a string, a number, or a list of these and of lists. */
export function parseLiteralAssignment([key, operator, ...literal]: readonly DomainToken[]):
  LiteralAssignment | undefined {
  const [first, last] = [literal[0], literal.at(-1)];
  if (key?.kind !== 'name' || !operator || !['=', '+='].includes(operator.text) || !first || !last) return undefined;
  let level = 0;
  let depth = 0;
  let expectsValue = true;
  for (const token of literal) {
    if (expectsValue && token.text === '[') depth = Math.max(depth, ++level);
    else if (expectsValue && isAtom(token)) expectsValue = false;
    else if (level > 0 && !expectsValue && token.text === ',') expectsValue = true;
    else if (level > 0 && token.text === ']') [level, expectsValue] = [level - 1, false];
    else return undefined;
  }
  if (level > 0) return undefined;
  return { key, operator, start: first.start, end: getTokenEnd(last), depth, atoms: literal.filter(isAtom) };
}

const escapes = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\n': '', '\r\n': '' }),
);

/**
 * Returns the text of a string or number.
 * @returns undefined if it has a numeric escape, such as \101, which Python decodes and xl drops or rejects
 */
export function decodeAtom({ kind, text }: DomainToken): string | undefined {
  if (kind === 'number') return text;
  const escape = /\\(\r\n|[^])/g;
  if (text.matchAll(escape).some(([, character = '']) => /[0-7x]/.test(character))) return undefined;
  // Python keeps the backslash of an unknown escape.
  return text
    .slice(1, -1)
    .replace(
      escape,
      (all, character: string) => escapes.get(character) ?? (/["'\\]/.test(character) ? character : all),
    );
}

/*
 * Masks secrets by value. Parsers register the secrets that they read, and everything that lab prints, saves in a
 * report or passes to a library caller goes through `maskSecrets`. Like stdout, the registry is process-wide.
 */

/** The text shown in place of a secret. */
export const secretPlaceholder = '(secret)';

const secretNamePattern =
  /passw|passphrase|secret|token|community|(api|access|auth|private)[_-]?key|(^|[_-])(pass|pwd?)$/i;

/** Whether an option holds a secret, rather than a way to obtain one, such as `password_file`. */
export const isSecretName = (name: string): boolean =>
  secretNamePattern.test(name) && !/(script|file|path|dir|timeout)$/i.test(name);

/** Maps each secret to the names of the options that hold it. */
const secrets = new Map<string, Set<string>>();
const publicNames = new Set<string>();
/** Built on demand, and discarded whenever the registry changes. */
let valuePatterns: readonly RegExp[] | undefined;

function addSecret(name: string, value: string): void {
  // Logs and diffs prefix each line, so lines are matched separately. V8 limits the length of a pattern.
  for (const [line] of value.matchAll(/\S(?:.{0,500}\S)?/g)) {
    const names = secrets.get(line) ?? new Set();
    if (!names.has(name)) valuePatterns = undefined;
    secrets.set(line, names.add(name));
  }
}

/** Registers an option's value if it is secret, and any password within it, as in a URL or connection string. */
export function registerOptionSecrets(name: string, value: string): void {
  if (isSecretName(name)) addSecret(name, value);
  // For example, password_script="echo hunter2".
  else if (secretNamePattern.test(name)) addSecret(name, unquote(/\becho (?:-n )?(.*)/.exec(value)?.[1] ?? ''));
  else registerScriptSecrets(value);
}

const unquote = (word: string) =>
  word.replace(
    /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/g,
    (_, single?: string, double?: string, escaped?: string) =>
      single ?? double?.replace(/\\([\\"$`])/g, '$1') ?? escaped ?? '',
  );

/** Matches `NAME=WORD` and `'NAME=TEXT'`. The lookahead also finds assignments within another one's value. */
const assignmentPattern =
  /(["']?)(?<![\w-])([\w-]+)=(?=((?:'[^'\n]*'|"(?:\\.|[^"\\\n])*"|\\.|[^\s'"\\;&|])*))(?=(.*))/g;

/** Registers the secrets in URLs and in shell-style `NAME=VALUE` words, as used by pcs and crmsh. */
export function registerScriptSecrets(text: string): void {
  for (const [, quote, name = '', word = '', rest = ''] of text.matchAll(assignmentPattern)) {
    // The value of a shell variable becomes known once it is in the CIB.
    if (!isSecretName(name) || /^"?\$/.test(word)) continue;
    addSecret(name, quote ? (rest.split(quote)[0] ?? '') : unquote(word));
  }
  for (const [, user = '', password = ''] of text.matchAll(/:(\/\/[^\s/:@]*):([^\s/]+)@/g)) addSecret(user, password);
}

/**
 * Registers names and paths that must stay readable, because suggested commands and verdicts depend on them. If a
 * password is part of one, masking it there would only give it away.
 */
export function registerPublicNames(names: readonly string[]): void {
  for (const name of names) {
    if (!publicNames.has(name)) valuePatterns = undefined;
    publicNames.add(name);
  }
}

/** Empties the registry, for tests that share a process. */
export function forgetSecrets(): void {
  secrets.clear();
  publicNames.clear();
  valuePatterns = undefined;
}

/** Whether a value also occurs in ordinary output: `1`, `admin`, `123456` or a guest's name. */
const isCommonValue = (value: string) =>
  value.length < 6 ||
  (value.length < 12 && /^([A-Z]?[a-z-]+|\d+)$/.test(value)) ||
  [...publicNames].some((name) => name.includes(value));

/** Matches one character that is escaped for XML, JSON or a URL. */
const escapeSequence = String.raw`&(?:amp;)?#?\w{2,7};|\\{1,4}u[\da-fA-F]{4}|%[\dA-Fa-f]{2}(?:%[89ABab]\w){0,3}`;

/** Builds a pattern that matches a value even if it has been quoted, escaped or word-wrapped, possibly repeatedly. */
const toValuePattern = (value: string) =>
  value.replace(/(\s+)|(['"\\]+)|\W/gu, (text, spaces?: string, quotes?: string) => {
    if (spaces) return String.raw`(?:\\{0,4}\s|\\t|\+|%20)+`;
    // Each level of shell quoting turns ' into '\''.
    if (quotes) return String.raw`(?:${escapeSequence}|['"\\]){${quotes.length},${16 * quotes.length}}`;
    return String.raw`(?:${escapeSequence}|\\{0,4}\u{${(text.codePointAt(0) ?? 0).toString(16)}})`;
  });

/** A common value is matched only after its option's name. */
function buildSecretPattern([value, names]: readonly [string, ReadonlySet<string>]): RegExp {
  if (!isCommonValue(value)) return new RegExp(toValuePattern(value), 'gu');
  const name = [...names].map(toValuePattern).join('|');
  const prefix = String.raw`(?:(?:${name})["']? ?[=:] ?|--(?:${name}) )["'\\]{0,4}`;
  return new RegExp(String.raw`(?<=${prefix})${toValuePattern(value)}(?!\w)`, 'gu');
}

/** Matches a CIB `nvpair` tag. Attribute values may contain `>`. */
export const nvpairPattern = /<nvpair\b(?:"[^"<]*"|'[^'<]*'|[^<>"'])*/g;

/** Returns an attribute of an XML tag, without unescaping it. */
export const getRawAttribute = (tag: string, name: string): string =>
  [...tag.matchAll(/\s([\w-]+)\s*=\s*(["'])(.*?)\2/gs)].find((match) => match[1] === name)?.[3] ?? '';

const maskNvpair = (tag: string) =>
  secretNamePattern.test(getRawAttribute(tag, 'name'))
    ? tag.replace(/(\svalue\s*=\s*)(["']).*?\2/s, `$1$2${secretPlaceholder}$2`)
    : tag;

function maskText(text: string): string {
  // Longest first, because one secret may contain another.
  valuePatterns ??= [...secrets].sort(([a], [b]) => b.length - a.length).map(buildSecretPattern);
  return valuePatterns.reduce(
    (masked, pattern) => masked.replace(pattern, secretPlaceholder),
    text.replace(nvpairPattern, maskNvpair),
  );
}

function maskJsonLine(line: string): string {
  let data: unknown;
  try {
    data = JSON.parse(line);
  } catch {
    return maskText(line); // The line only resembles JSON.
  }
  const masked = JSON.stringify(maskSecretsInData(data));
  return masked === JSON.stringify(data) ? line : masked;
}

/**
 * Masks the registered secrets, and any secret `nvpair`. JSON lines stay valid.
 * Call this before truncating text, because part of a secret is not recognised.
 */
export function maskSecrets(text: string): string {
  if (secrets.size === 0 && !text.includes('<nvpair')) return text;
  // The capture group makes split() keep the JSON lines at odd indexes.
  return text
    .split(/^(\{"[^\n]*\})$/m)
    .map((part, n) => (n % 2 === 0 ? maskText(part) : maskJsonLine(part)))
    .join('');
}

/** Copies arrays and plain objects, masking the secrets in their string values. */
export function maskSecretsInData<T>(data: T): T {
  if (typeof data === 'string') return maskText(data) as T;
  if (Array.isArray(data)) return data.map(maskSecretsInData<unknown>) as T;
  if (typeof data !== 'object' || data === null || Object.getPrototypeOf(data) !== Object.prototype) return data;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, maskSecretsInData<unknown>(value)])) as T;
}

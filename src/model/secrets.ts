import { unescape } from 'node:querystring';
import { findSecrets, type FoundSecret } from './secret-layouts.ts';
import { isSecretName, isSecretSetting, looksGenerated, secretMentionPattern } from './secret-names.ts';

/*
 * The secrets that lab has seen. Whatever reads the user's input registers them here, so that redact.ts recognises
 * them by value, even where nothing marks them as secret. Like stdout, the registry is process-wide.
 */

/** Maps each secret to the names of the settings that hold it. */
const secrets = new Map<string, Set<string>>();
const publicNames = new Set<string>();
/** Built on demand, and discarded whenever the registry changes. */
let valuePatterns: readonly RegExp[] | undefined;

/** Registers a value that is known to be secret. */
export function registerSecret(value: string, name = ''): void {
  // Logs and diffs prefix each line, so lines are matched separately. V8 limits the length of a pattern.
  for (const [line] of value.matchAll(/\S(?:.{0,500}\S)?/g)) {
    const names = secrets.get(line) ?? new Set();
    if (!names.has(name)) valuePatterns = undefined;
    secrets.set(line, names.add(name));
  }
}

/** Registers a resource's or fence device's option if it is secret, or any secret within it, as in a URL. */
export function registerOptionSecrets(name: string, value: string): void {
  if (isSecretName(name) || looksGenerated(value)) registerSecret(value, name);
  // For example, password_script="echo hunter2".
  else if (secretMentionPattern.test(name)) registerSecret(unquote(/\becho (?:-n )?(.*)/.exec(value)?.[1] ?? ''), name);
  else registerTextSecrets(value);
}

const unquote = (word: string) =>
  word.replace(
    /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/g,
    (_, single?: string, double?: string, escaped?: string) =>
      single ?? double?.replace(/\\([\\"$`])/g, '$1') ?? escaped ?? '',
  );

/** Lists what a program may take a secret in a text to be, since that depends on the text's language. */
function listReadings(text: string, { start, end, quote }: FoundSecret): readonly string[] {
  const raw = text.slice(start, end);
  if (quote !== '') return [raw, unquote(quote + raw + quote), ...raw.split('\\n')];
  return [raw, unquote(raw), unescape(raw), raw.split(/[\s;&|,]|\\n/, 1).join()];
}

/** Registers the secrets in a command, a script or a configuration file. */
export function registerTextSecrets(text: string): void {
  for (const found of findSecrets(text))
    for (const value of listReadings(text, found)) registerSecret(value, found.name);
}

/** Registers the secrets in crm or pcs commands, whose `NAME=VALUE` words become options. */
export function registerScriptSecrets(text: string): void {
  registerTextSecrets(text);
  for (const [word] of text.matchAll(/(?:'[^'\n]*'|"(?:\\.|[^"\\\n])*"|\\.|[^\s'"\\;&|])+/g)) {
    const [, name, value] = /^([\w-]+)=([^$].*)/.exec(unquote(word)) ?? [];
    if (name !== undefined && value !== undefined) registerOptionSecrets(name, value);
  }
}

/** Registers the secrets in environment variables, which the user's tests and clients inherit. */
export function registerEnvironmentSecrets(env: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value = ''] of Object.entries(env)) {
    if (isSecretSetting(name, value)) registerSecret(value, name);
    else registerTextSecrets(value);
  }
}

/**
 * Registers names and paths that must stay readable, because suggested commands and verdicts depend on them. If a
 * password is part of one, masking it there would only give it away.
 */
export function registerPublicNames(names: readonly string[]): void {
  for (const name of names.filter(Boolean)) {
    if (!publicNames.has(name)) valuePatterns = undefined;
    publicNames.add(name);
  }
}

/** Whether a name is that of a guest or resource, such as `token`, rather than that of a setting. */
export const isPublicName = (name: string): boolean => publicNames.has(name);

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

/** A common value is matched only after its setting's name. */
function buildSecretPatterns([value, names]: readonly [string, ReadonlySet<string>]): readonly RegExp[] {
  if (!isCommonValue(value)) return [new RegExp(toValuePattern(value), 'gu')];
  const name = [...names].filter(Boolean).map(toValuePattern).join('|');
  if (name === '') return [];
  const prefix = String.raw`(?:(?:${name})["']? ?[=:] ?|--(?:${name}) )["'\\]{0,4}`;
  return [new RegExp(String.raw`(?<=${prefix})${toValuePattern(value)}(?!\w)`, 'gu')];
}

/** Finds the registered secrets in a text. They may overlap, and are in no particular order. */
export function findRegisteredSecrets(text: string): readonly Pick<FoundSecret, 'start' | 'end'>[] {
  valuePatterns ??= [...secrets].flatMap(buildSecretPatterns);
  return valuePatterns
    .filter((pattern) => text.search(pattern) >= 0)
    .flatMap((pattern) => [...text.matchAll(pattern)])
    .map(({ index, 0: match }) => ({ start: index, end: index + match.length }));
}

import { findSecrets, secretPlaceholder } from './secret-layouts.ts';
import { isSecretSetting } from './secret-names.ts';
import { findRegisteredSecrets, isPublicName } from './secrets.ts';
import { Advice, formatHint, isPlainObject } from './hint.ts';

/*
 * Redaction happens where text leaves lab, and nowhere else. .dependency-cruiser.cjs lists those places. Code that
 * shortens text uses excerpt.ts, because half a secret is not recognised.
 */

function redactText(text: string): string {
  const found = [...findRegisteredSecrets(text), ...findSecrets(text).filter(({ name }) => !isPublicName(name))];
  let redacted = '';
  let offset: number | undefined;
  for (const { start, end } of found.sort((a, b) => a.start - b.start)) {
    // Secrets that overlap or touch share a placeholder.
    if (offset === undefined || start > offset) redacted += text.slice(offset, start) + secretPlaceholder;
    offset = Math.max(offset ?? 0, end);
  }
  return redacted + text.slice(offset);
}

function redactJsonLine(line: string): string {
  let data: unknown;
  try {
    data = JSON.parse(line);
  } catch {
    return redactText(line); // The line only resembles JSON.
  }
  const redacted = redactSecretsInData(data);
  return redacted === data ? line : JSON.stringify(redacted);
}

/** Replaces the registered secrets, and whatever is written like a secret, with `(secret)`. JSON lines stay valid. */
export function redactSecrets(text: string): string {
  // The capture group makes split() keep the JSON lines at odd indexes.
  return text
    .split(/^(\{"[^\n]*\})$/m)
    .map((part, n) => (n % 2 === 0 ? redactText(part) : redactJsonLine(part)))
    .join('');
}

/** Redacts the strings and hints in arrays and plain objects. Any with a secret is copied, not modified. */
export function redactSecretsInData<T>(data: T): T {
  // Histories repeat the same few strings thousands of times.
  const results = new Map<string, string>();
  function redact(value: unknown, key: string): unknown {
    if (typeof value === 'string') {
      if (value !== '' && isSecretSetting(key, value) && !isPublicName(key)) return secretPlaceholder;
      const redacted = results.get(value) ?? redactText(value);
      results.set(value, redacted);
      return redacted;
    }
    if (value instanceof Advice) return redact(formatHint(value), key);
    if (Array.isArray(value)) {
      const items = value.map((item) => redact(item, ''));
      return items.every((item, n) => item === value[n]) ? value : items;
    }
    if (!isPlainObject(value)) return value;
    const changed = Object.entries(value)
      .map(([name, item]) => [name, redact(item, name)] as const)
      .filter(([name, item]) => item !== value[name]);
    return changed.length === 0 ? value : { ...value, ...Object.fromEntries(changed) };
  }
  return redact(data, '') as T;
}

/** Redacts an error's message, stack, properties and causes in place, so that it keeps its class. */
export function redactSecretsInError(error: unknown, seen = new Set<unknown>()): unknown {
  if (Array.isArray(error)) return error.map((item) => redactSecretsInError(item, seen));
  if (!(error instanceof Error)) return redactSecretsInData(error);
  if (seen.has(error)) return error;
  seen.add(error);
  for (const key of Object.getOwnPropertyNames(error))
    Reflect.set(error, key, redactSecretsInError(Reflect.get(error, key), seen));
  return error;
}

import { escapeControlCharacters } from './text.ts';
import { maskSecrets, secretPlaceholder } from '../model/secrets.ts';

/** Patterns that recognise secrets by their prefix in options, settings, URLs, SQL and HTTP headers. */
const secretPatterns = [
  /(?<=passw(?:or)?d["']?\s?[=:]\s?["']?|--?passw(?:or)?d[ =]["']?|\bsecret["']?\s?[=:]\s?["']?)[^\s"'&,;<>]+/gi,
  // A quoted password may contain spaces.
  /(?<=(?:passw(?:or)?d|secret) ?[=:] ?(["']))[^\s"'&,;<>].*?(?=\1)/gi,
  /(?<=:\/\/[^\s/:@]*:)[^\s/]+(?=@)/g,
  // corosync's `token` setting is not a secret.
  /(?<=(?:[_?&]token|(?:secret|api|access)[_-]?key)=["']?)[^\s"'&,;<>]+/gi,
  /(?<=\b(?:PASSWORD|IDENTIFIED BY) ')[^'\n]+/gi,
  /(?<=\bAuthorization: (?:Bearer|Basic) )[^\s"']+/gi,
  /(?<=(?:_pass|_pwd|passphrase)=["']?)[^\s"'&,;<>]+/gi,
  /(?<="(?:\w*token|api_?key)": ?")(?:\\.|[^"\\\n])+/gi,
];

/** Patterns whose first group is the text before a secret word. `-p` means a password only to certain programs. */
const secretWordPatterns = [
  // fence_xvm and fence_virt use -p for a port.
  /\bfence_(?!xvm|virt|kdump)\w+ (?:[^\n|;]{0,300}? )??-p /,
  /\bipmitool (?:[^\n|;]{0,300}? )??-P ?/,
  /\bpcs (?:host|cluster) auth (?:[^\n|;]{0,300}? )??-p /,
  /\bsshpass -p ?/,
  /\b(?:mysql|mariadb)(?:admin|dump)? (?:[^\n|;]{0,300}? )??-p/,
  /\bredis-cli (?:[^\n|;]{0,300}? )??-a /,
  /\b(?:auth_pass|requirepass|masterauth|shared-secret)[ \t]+/,
].map(({ source }) => new RegExp(String.raw`(${source})(?:"[^"\n]*"|'[^'\n]*'|[^\s"']*[^\s"';])`, 'g'));

/**
 * Masks the known secrets and, on a best-effort basis, anything else that looks like one. Use this for text that lab
 * did not write, such as a guest's log.
 */
export function redactSecrets(text: string): string {
  let redacted = maskSecrets(text);
  for (const pattern of secretPatterns) redacted = redacted.replace(pattern, secretPlaceholder);
  for (const pattern of secretWordPatterns) redacted = redacted.replace(pattern, `$1${secretPlaceholder}`);
  return redacted;
}

/**
 * Masks the known secrets in a file or diff, and passwords in cluster.conf and YAML. `redactSecrets` would garble
 * the scripts in a plan.
 */
export const redactFileContent = (text: string): string =>
  maskSecrets(text)
    .replace(/(<(?:fence)?device\b[^>]*\bpassw(?:or)?d=)("[^"]*"|'[^']*')/g, `$1"${secretPlaceholder}"`)
    .replace(/((?:[{,] *|^[-+ ] +)passw(?:or)?d: +)("[^"]*"|'[^']*'|[^,}\n]+)/gm, `$1${secretPlaceholder}`);

/** Makes guest output safe for a report or terminal by masking secrets and escaping control characters. */
export const sanitizeForDisplay = (text: string): string => redactSecrets(escapeControlCharacters(text));

/** Copies JSON data, applying `redactSecrets` to every string value. */
export const redactSecretsInData = <T extends object>(data: T): T =>
  JSON.parse(
    JSON.stringify(data, (_, value: unknown) => (typeof value === 'string' ? redactSecrets(value) : value)),
  ) as T;

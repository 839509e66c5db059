/* Decides from a setting's name, and sometimes from its value, whether it holds a secret. */

/** Words that mark a secret wherever they stand in a name: `PGPASSWORD`, `secret_key_base`. */
const secretWordPattern = /passw|passphrase|secret|credential/i;

/** Words that mark a secret only at the end of a name. `kg` is IPMI's BMC key. */
const secretEndings = [
  /token|community|cookie|psk|pwd?/,
  /(?<!by|com|sur|ask|(?:proxy|cgi|uwsgi|grpc)_)pass/,
  /(?:[_-]|master)auth|[_-]kg/,
  /(?:api|access|auth|private|priv|shared|master|encryption|signing|licen[cs]e|tsig)[_-]?key/,
];
const secretEnding = String.raw`(?:${secretEndings.map(({ source }) => source).join('|')})_?\d*(?![\w-]|\.\w)`;

/** Matches part of a name that mentions a secret, even if only as a way to obtain one. */
export const secretMentionPattern = new RegExp(`${secretWordPattern.source}|${secretEnding}`, 'i');

/** Endings of settings that locate or describe a secret: `password_file`, `password_encryption`. */
const indirectEndingPattern =
  /(?:script|command|cmd|file|path|dir|env|name|stdin|timeout|length|encryption|authentication|method|type|policy)$/i;

/** Whether an option holds a secret, rather than a way to obtain one, such as `password_file`. */
export const isSecretName = (name: string): boolean =>
  secretMentionPattern.test(name) && !indirectEndingPattern.test(name);

/** Values that switch a feature, or that stand for a secret which is kept elsewhere. */
const nonSecretValuePattern = /^(?:yes|no|true|false|on|off|none|null)$|^(?:\$\w+$|\$[({]|`)/i;

/** Whether a setting in free text, such as a log or a script, holds a secret. */
export function isSecretSetting(name: string, value: string): boolean {
  if (!isSecretName(name) || nonSecretValuePattern.test(value)) return false;
  // corosync's token is a timeout, test runners count passes, and a shell's PWD is a directory.
  if (/(?:^|[.-])(?:token|pass)$/i.test(name) && /^[\d.]+ ?(?:ms|s|m)?(?![^\s,;)])/.test(value)) return false;
  return !(/^(?:OLD)?PWD$/i.test(name) && value.startsWith('/'));
}

/** Whether a value looks like a generated key: 20 or more base64 or hexadecimal digits that do not spell words. */
export const looksGenerated = (value: string): boolean =>
  /^[A-Za-z\d+][A-Za-z\d+/]{19,}={0,2}$/.test(value) && !/^[A-Z]?(?:[a-z/][A-Z]?)*\d*$/.test(value);

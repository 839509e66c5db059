/** Quotes a word for any POSIX shell. Unlike zx, this avoids `$'…'`, which dash does not support. */
export function quoteShellWord(word: string): string {
  return /^[A-Za-z0-9_@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Quotes a command line for any POSIX shell. */
export function quoteArgv(argv: readonly string[]): string {
  return argv.map(quoteShellWord).join(' ');
}

/** Renders a file of `NAME=VALUE` lines for an installed script to source. */
export function renderShellVariables(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${quoteShellWord(value)}\n`)
    .join('');
}

/** Quotes a path for ssh_config(5) or `ssh -o`, and doubles each % because ssh expands tokens such as %h. */
export const quoteSshPath = (path: string): string => `"${path.replaceAll('%', '%%').replaceAll(/["\\]/g, '\\$&')}"`;

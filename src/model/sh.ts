import type { Argv } from './host.ts';

/**
 * Prepares an imported script for `sh -c` or `perl -e` by removing its shebang and trailing newline.
 * The result starts with a comment containing the script's name.
 */
export const toInlineScript = (script: string): string => script.replace(/^#!.*\n/, '').trimEnd();

/**
 * Returns the command that runs a script with sh. The script does not need to exist on the host.
 * @param script - an imported script or a one-liner
 * @param args - the values of $1, $2 and so on. These are visible to other users, so pass secrets on stdin.
 */
export const sh = (script: string, ...args: readonly string[]): Argv => [
  'sh',
  '-c',
  toInlineScript(script),
  'sh',
  ...args,
];

/** Formats a command for use in a message. Imported scripts are shown by name: `start.sh molly`. */
export function describeCommand(argv: readonly string[]): string {
  const words = argv.map((word) => /^# (\S+\.(?:sh|pl|py))\n/.exec(word)?.[1] ?? word);
  return words.join(' ').replaceAll(/\bsh -c (\S+\.sh) sh\b/g, '$1');
}

/** The exit code of a script that refuses a path because another user could redirect it. */
export const unsafePathExitCode = 46;

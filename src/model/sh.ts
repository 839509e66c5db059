import type { Argv } from './host.ts';

/**
 * An imported script as the argument of `sh -c` or `perl -e`: without its `#!` line and its last newline.
 * The first line is then a comment with the name of the script.
 */
export const asArgument = (script: string): string => script.replace(/^#!.*\n/, '').trimEnd();

/**
 * The command that runs a script with sh. The script need not exist on the host.
 * @param script an imported file, or one line
 * @param args become $1, $2 and so on. Other users of the host can see them, so give a secret as input
 */
export const sh = (script: string, ...args: readonly string[]): Argv => ['sh', '-c', asArgument(script), 'sh', ...args];

/** A command for a message. An imported script appears by its name: `start.sh molly`. */
export function sayCommand(argv: readonly string[]): string {
  const words = argv.map((word) => /^# (\S+\.(?:sh|pl|py))\n/.exec(word)?.[1] ?? word);
  return words.join(' ').replaceAll(/\bsh -c (\S+\.sh) sh\b/g, '$1');
}

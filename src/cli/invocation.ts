import { existsSync, realpathSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import type { LabSelector } from '../labs/find-lab.ts';
import { getSelectionOptions } from '../labs/session.ts';
import { type Hint, type Invocation, type SelectionOptions, formatHint, formatHints } from '../model/hint.ts';
import { quoteArgv } from '../model/quote.ts';

/* How the user has started lab, which may not be on the PATH, and which lab they have selected (model/hint.ts). */

let selection: SelectionOptions = {};

/** Makes every suggested command from now on select this lab. */
export function setHintSelection(options: LabSelector): void {
  selection = getSelectionOptions(options);
}

export function getInvocation(): Invocation {
  const rootProgram = formatRootProgram();
  return { selection, program: isUnderSudo() ? rootProgram : formatProgram(), rootProgram };
}

/** Formats a hint so that the user can paste its commands. `wrapMessage` also wraps it. */
export const formatCliHint = (hint: Hint): string => formatHint(hint, getInvocation());

/** Formats a line of `--json` output. Its commands select the lab, but start with a plain `lab`. */
export const formatJsonLine = (data: unknown, replacer?: (key: string, value: unknown) => unknown): string =>
  `${JSON.stringify(formatHints(data, { selection }), replacer)}\n`;

/** The path that the user invoked, which may be a symlink. */
const entryScript = process.argv[1] ?? '';

/** The argv prefix that starts lab: the Node executable and the entry script. */
export const labProgramArgv = [process.execPath, entryScript] as const;

/** Returns how lab was invoked: `lab`, `./lab`, `../lab/lab`, `npx lab` or `node dist/lab.js`. */
function formatProgram(): string {
  const { PATH = '' } = process.env;
  if (entryScript.includes('/node_modules/.bin/')) return 'npx lab';
  // Another program may have imported the command line.
  if (!existsSync(entryScript) || !['lab', 'lab.js'].includes(basename(realpathSync(entryScript)))) return 'lab';
  const name = basename(entryScript);
  const candidates = PATH.split(':').map((directory) => resolve(directory, name));
  if (entryScript === candidates.find(existsSync)) return quoteArgv([name]);
  const relativePath = relative('', entryScript);
  const path = relativePath.length > entryScript.length ? entryScript : relativePath;
  // The `lab` launcher is executed directly, whereas lab.js is passed to `node`.
  const isProgram = !name.endsWith('.js') && process.argv0 === 'node';
  return quoteArgv(isProgram ? [path.includes('/') ? path : `./${path}`] : [process.argv0, path]);
}

/** Whether the user ran `sudo lab`. In a shell opened by sudo(8), SUDO_COMMAND holds the shell instead. */
const isUnderSudo = () => process.env.SUDO_COMMAND?.includes(basename(entryScript)) ?? false;

/** Environment variables that lab and its downloads need. sudo(8) drops them unless they are passed explicitly. */
const preservedEnvPattern = /^(XDG_(STATE|CACHE)_HOME|LAB_\w+|\w+_proxy)$/i;
/** A URL with a password: http://user:password@proxy. */
const urlWithPassword = /\/\/[^/]*:[^/]*@/;

/**
 * Returns the command line that runs lab as root with the same environment variables. It uses absolute paths
 * because sudo resets PATH.
 */
function formatRootProgram(): string {
  const variables = Object.entries(process.env).filter(([name, value]) => preservedEnvPattern.test(name) && value);
  // Pass proxy passwords through the environment: process arguments are visible to other users.
  const secretNames = variables.flatMap(([name, value = '']) => (urlWithPassword.test(value) ? name : []));
  const assignments = variables.flatMap(([name, value = '']) => (secretNames.includes(name) ? [] : `${name}=${value}`));
  return quoteArgv([
    'sudo',
    ...(secretNames.length > 0 ? [`--preserve-env=${secretNames.join()}`] : []),
    ...(assignments.length > 0 ? ['env', ...assignments] : []),
    ...labProgramArgv,
  ]);
}

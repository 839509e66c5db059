import { existsSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { quoteArgv, quoteShellWord } from '../model/quote.ts';

const commandNames =
  'up|status|list|prune|check|fence-test|fault|wait|watch|logs|doctor|test|ssh|copy|forward|ssh-config|' +
  'inventory|console|move|down|destroy|disconnect|sandbox|snapshot|rewrite|init|schema';

/**
 * Matches the start of a lab command in a hint (`lab ssh`, `sudo lab sandbox up`) or usage line (`lab [options]`).
 */
const commandPattern = new RegExp(
  `(?<![\\w./-]|npx )(sudo )?lab ((?:(?:fault|sandbox|snapshot) [a-z][a-z-]*|${commandNames})(?![\\w-])|\\[)`,
  'g',
);

/**
 * Rewrites the commands in a hint to match how the user invoked lab, which may not be on the PATH:
 * `./lab ssh molly`. Never apply this to JSON or to another program's output.
 */
export const localizeCommands = (hint: string): string =>
  hint.replace(commandPattern, (_, sudo: string | undefined, command: string, at: number) => {
    const program = sudo || isUnderSudo() ? formatSudoInvocation() : formatInvocation();
    return `${program} ${command}${formatSelectionOptions(command, hint.slice(at))}`;
  });

const commandsWithoutLab = ['list', 'prune', 'rewrite', 'init', 'schema', 'fault', 'sandbox', 'snapshot', '['];

/** Matches a hint whose first command already selects a lab. */
const selectsLab = /^(?:(?! -- | && )[^;\n])* (--name|--file|-f|--cookbook)\b/;

/** Matches a hint whose first command has a `--host` of its own. */
const selectsHost = /^(?:(?! -- | && )[^;\n])* --host\b/;

const selectionOptions = {
  cookbook: { type: 'boolean' },
  file: { type: 'string', short: 'f' },
  name: { type: 'string' },
  host: { type: 'string' },
} as const;

/**
 * Carries the options that select the current lab over to a suggested command, which would otherwise act on the
 * current directory's lab. Returns an empty string if the hint already selects a lab or does not need one.
 */
function formatSelectionOptions(suggested: string, hint: string): string {
  const { values, positionals } = parseArgs({ options: selectionOptions, args: process.argv.slice(2), strict: false });
  // For these commands, the options do not select a lab.
  if (['rewrite', 'init', 'list', 'prune'].includes(positionals[0] ?? '')) return '';
  if (commandsWithoutLab.includes(suggested) || selectsLab.test(hint)) return '';
  // The cookbook's lab is the one on the current host, so a hint for another host does not refer to it.
  const carried = selectsHost.test(hint) ? ['file', 'name'] : Object.keys(selectionOptions);
  return carried
    .map((option) => {
      const value = values[option];
      if (typeof value === 'string') return ` --${option} ${quoteShellWord(value)}`;
      return value ? ` --${option}` : '';
    })
    .join('');
}

/** The path that the user invoked, which may be a symlink. */
const entryScript = process.argv[1] ?? '';

/** The argv prefix that starts lab: the Node executable and the entry script. */
export const labProgramArgv = [process.execPath, entryScript] as const;

/** Returns how lab was invoked: `lab`, `./lab`, `../lab/lab`, `npx lab` or `node dist/lab.js`. */
function formatInvocation(): string {
  const { PATH = '' } = process.env;
  if (entryScript.includes('/node_modules/.bin/')) return 'npx lab';
  const candidates = PATH.split(':').map((directory) => resolve(directory, 'lab'));
  const fromPath = candidates.find(existsSync);
  if (entryScript === fromPath || !['lab', 'lab.js'].includes(basename(entryScript))) return 'lab';
  const relativePath = relative('', entryScript);
  const path = relativePath.length > entryScript.length ? entryScript : relativePath;
  // The `lab` launcher is executed directly, whereas lab.js is passed to `node`.
  const isProgram = basename(entryScript) === 'lab' && process.argv0 === 'node';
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
function formatSudoInvocation(): string {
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

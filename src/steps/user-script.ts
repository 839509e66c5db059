import { wrapUserProgramArgv, parseShebangInterpreter } from '../util/user-program.ts';
import type { Argv } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import { setupCommandMarker } from './leftover-commands.ts';
import runScript from './run-script.sh';

const endMarker = '\n# end of script';

/**
 * Returns the command that runs a user's script with the interpreter from its shebang line, or with sh. The script
 * may contain passwords, so it is the command's input.
 * @param wrapper - a command that runs its remaining arguments
 */
export function buildUserScriptCommand(text: string, wrapper: readonly string[] = []): { argv: Argv; input: string } {
  const interpreter = parseShebangInterpreter(text);
  const runner = sh(runScript, endMarker, ...(interpreter ? [interpreter] : []));
  return { argv: wrapUserProgramArgv('env', setupCommandMarker, ...wrapper, ...runner), input: text + endMarker };
}

/** How long a command from lab.yaml may run. */
export const userCommandTimeoutMs = 1_800_000;

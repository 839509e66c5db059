import { wrapUserProgramArgv, parseShebangInterpreter } from '../util/user-program.ts';
import { type CommandChange, command } from '../model/change.ts';
import type { Argv } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import { setupCommandMarker } from './leftover-setup-command.ts';
import runAsProgram from './run-as-program.sh';

/** Returns the command that runs a user's script with the interpreter from its shebang line, or with sh. */
export function userScriptArgv(text: string): Argv {
  const interpreter = parseShebangInterpreter(text);
  const argv = interpreter ? sh(runAsProgram, text, interpreter) : ['sh', '-c', text];
  return wrapUserProgramArgv('env', setupCommandMarker, ...argv);
}

/** How long a command from lab.yaml may run. */
export const userCommandTimeoutMs = 1_800_000;

/** Returns the change that runs a command from lab.yaml. */
export const userCommandChange = (text: string): CommandChange =>
  command(userScriptArgv(text), { why: text.trim(), timeoutMs: userCommandTimeoutMs, isUserCommand: true });

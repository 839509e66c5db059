import { basename } from 'node:path';
import { fail, type ProgramResult } from '../call.ts';
import { allowedPrograms, allowedScripts, type AllowedUsage, optionalPrograms } from './allow-list.ts';

/**
 * A command is not on the allow list or not simulated. If lab itself sent it, that is a bug, so this is neither a
 * LabError nor an exit code, which the caller might tolerate.
 */
export class NotAllowedError extends Error {
  /** What the command returns if the user sent it. */
  readonly result: ProgramResult;

  constructor(code: number, problem: string) {
    super(
      `${problem}\nthe simulator rejects anything outside its RHEL 5 allow list ` +
        '(src/places/simulator/red-hat/allow-list.ts)',
    );
    this.result = fail(code, this.message);
  }
}

/** Splits arguments into options and operands. Option values count as operands. */
function splitArguments(args: readonly string[], { runsCommand }: AllowedUsage) {
  const isOption = (arg: string) => /^-./.test(arg);
  const end = args.findIndex((arg) => arg === '--' || (runsCommand && !isOption(arg)));
  const own = end < 0 ? args : args.slice(0, end);
  return { options: own.filter(isOption), operands: own.filter((arg) => !isOption(arg)) };
}

function isOptionAllowed(option: string, usage: AllowedUsage): boolean {
  const allowed = usage.options.split(' ');
  const letters = option.slice(1).split('');
  return allowed.includes(option.replace(/=.*/s, '')) || letters.every((letter) => allowed.includes(`-${letter}`));
}

/**
 * Checks a command line against the allow list.
 * @param program - the program's name, without a directory
 * @throws NotAllowedError
 */
export function assertAllowedOnRhel5(program: string, args: readonly string[]): void {
  if (optionalPrograms.includes(program)) return;
  const usage = allowedPrograms.get(program);
  if (!usage) throw new NotAllowedError(127, `sh: ${program}: command not found`);
  const { options, operands } = splitArguments(args, usage);
  const option = options.find((candidate) => !isOptionAllowed(candidate, usage));
  if (option !== undefined) throw new NotAllowedError(1, `${program}: unrecognized option '${option}'`);
  if (usage.operands?.test(operands.join(' ')) === false)
    throw new NotAllowedError(1, `${program}: unrecognized arguments '${operands.join(' ')}'`);
  // An imported script starts with its name (tools/script-imports.ts).
  const scripts = args.join(' ').match(/(?<=# )\S+\.(sh|pl|py)(?=\n)/g) ?? [];
  const script = scripts.find((name) => !allowedScripts.some((path) => basename(path) === name));
  if (script !== undefined) throw new NotAllowedError(1, `${script} has not been tested on RHEL 5`);
}

/** Runs one of the user's commands, for which a rejection is an ordinary failure. */
export function runAsUserCommand(run: () => ProgramResult): ProgramResult {
  try {
    return run();
  } catch (error) {
    if (error instanceof NotAllowedError) return error.result;
    throw error;
  }
}

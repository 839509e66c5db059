import { closeSync, openSync, readSync } from 'node:fs';
import { invalidInput } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import { quoteShellWord } from '../model/quote.ts';
import runUserProgramScript from './run-user-program.sh';

/* The rules that apply to every user-supplied program, wherever it runs. */

/** A program that prints more than this is killed, since it might never stop. */
export const maxUserProgramOutputBytes = 64 * 1024 ** 2;

/** The message reported for a program that exceeds the output limit. */
export const outputLimitMessage = 'the program was killed after printing more than 64 MiB';

/** Returns the command that runs a user-supplied program on a guest with the output limit enforced. */
export const wrapUserProgramArgv = (...argv: Argv): Argv =>
  sh(runUserProgramScript, String(maxUserProgramOutputBytes), outputLimitMessage, ...argv);

/** Reverses `wrapUserProgramArgv`. Returns undefined for any other command. */
export function unwrapUserProgramArgv(argv: readonly string[]): readonly string[] | undefined {
  const prefix = wrapUserProgramArgv('').slice(0, -1);
  return prefix.every((word, n) => word === argv[n]) ? argv.slice(prefix.length) : undefined;
}

/**
 * Reads a file's first line, including the line ending, up to the 256 bytes that execve(2) reads on Linux.
 * @throws any error from open(2)
 */
export function readFirstLine(path: string): string {
  const bytes = Buffer.alloc(256);
  const descriptor = openSync(path, 'r');
  try {
    return bytes.toString('utf8', 0, readSync(descriptor, bytes)).replace(/(?<=\n)[^]*/, '');
  } finally {
    closeSync(descriptor);
  }
}

/** Returns a shebang's interpreter, such as `/bin/bash`, or `python3` after env(1). Undefined if there is none. */
export function parseShebangInterpreter(firstLine: string): string | undefined {
  const [program, ...words] = /^#!(.*)/.exec(firstLine)?.[1]?.trim().split(/\s+/) ?? [];
  return program?.endsWith('/env') ? (words.find((word) => !/^-|=/.test(word)) ?? program) : program;
}

/**
 * Detects a script saved in Windows format, for which Linux would only report "file not found".
 * @param displayPath - the path to show in the hint
 */
export function findWindowsFormat(firstLine: string, displayPath: string) {
  if (firstLine.includes('\0')) return undefined;
  const file = quoteShellWord(displayPath);
  if (firstLine.startsWith('\uFEFF'))
    return {
      message: 'starts with a byte order mark',
      hint: String.raw`to remove it, run: sed -i '1s/^\xEF\xBB\xBF//; s/\r$//' ${file}`,
    };
  if (!firstLine.endsWith('\r\n')) return undefined;
  return {
    message: 'has Windows line endings (CRLF)',
    hint: String.raw`to convert them, run: sed -i 's/\r$//' ${file}`,
  };
}

/**
 * Rejects a script saved in Windows format.
 * @param displayPath - the path to show in the error message
 * @throws InvalidInputError if the script has a byte order mark or CRLF line endings
 */
export function assertUnixText(path: string, displayPath = path): void {
  const problem = findWindowsFormat(readFirstLine(path), displayPath);
  if (problem) throw invalidInput(displayPath, problem.message, problem.hint);
}

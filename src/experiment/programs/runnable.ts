import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { registerFileSecrets } from '../../config/lab-secrets.ts';
import { invalidInput } from '../../model/errors.ts';
import { quoteShellWord } from '../../model/quote.ts';
import { assertUnixText, parseShebangInterpreter, readFirstLine } from '../../util/user-program.ts';

/** Returns whether the current user may execute a file. */
export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false; // access(2) reports denial as an error.
  }
}

/**
 * Checks a test or client. Any secrets in it are redacted from now on.
 * @throws InvalidInputError if lab cannot run this file
 */
export function assertRunnableProgram(path: string): void {
  if (!existsSync(path)) throw invalidInput(path, 'no such file', 'specify the path to an executable');
  if (statSync(path).isDirectory()) throw invalidInput(path, 'is a directory', 'specify the executables inside it');
  if (!isExecutable(path)) throw invalidInput(path, 'is not executable', `chmod +x ${quoteShellWord(path)}`);
  assertUnixText(path);
  registerFileSecrets(path);
  const interpreter = parseShebangInterpreter(readFirstLine(path));
  // `lab` is always on a test's PATH.
  if (interpreter === undefined || interpreter === 'lab') return;
  const directories = [...(process.env.PATH ?? '/usr/bin:/bin').split(':'), '/usr/sbin', '/sbin'];
  const paths = interpreter.includes('/')
    ? [interpreter]
    : directories.map((directory) => join(directory, interpreter));
  if (!paths.some(isExecutable))
    throw invalidInput(
      path,
      `interpreter ${interpreter} is not installed on this machine`,
      'install it or correct the shebang line',
    );
}

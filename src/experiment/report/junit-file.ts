import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { invalidInput } from '../../model/errors.ts';
import { readFileKind } from './manifest.ts';

/**
 * Returns whether a path is a stream such as /dev/stdout. A stream cannot be overwritten, so it only receives the
 * final results.
 */
const isStreamPath = (path: string): boolean => /^\/dev\/(stdout|stderr|fd\/\d+)$/.test(path);

/**
 * Creates the `--junit` file and its directory, so that a bad path is detected before any test runs.
 * @throws InvalidInputError if the file is not writable or contains anything other than earlier results
 */
function prepareJunitFile(path: string): void {
  const createError = (reason: string) => invalidInput('--junit', `cannot write to "${path}": ${reason}`);
  const wrapErrors = <T>(work: () => T): T => {
    try {
      return work();
    } catch (error) {
      throw createError((error as Error).message);
    }
  };
  const kind = wrapErrors(() => readFileKind(path));
  // Exempt streams, since /dev/stdout is itself a symlink.
  if (kind === 'link' && !isStreamPath(path)) throw createError('it is a symlink; specify a regular file');
  if (kind === 'file' && !/^$|<testsuite/.test(wrapErrors(() => readFileSync(path, 'utf8'))))
    throw createError('the file already exists and is not a JUnit report');
  wrapErrors(() => {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, '');
  });
}

/**
 * Creates the `--junit` file, if there is one. Call the returned function after each result, so that the file is
 * accurate even if lab is killed, and once more with the run's ending.
 * @throws InvalidInputError, see `prepareJunitFile`
 */
export function createJunitWriter<Ending>(path: string | undefined, render: (ending?: Ending) => string) {
  const write = (ending?: Ending) => {
    if (path !== undefined && (ending !== undefined || !isStreamPath(path))) writeFileSync(path, render(ending));
  };
  if (path !== undefined) prepareJunitFile(path);
  write();
  return write;
}

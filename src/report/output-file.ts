import { appendFileSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { badInput } from '../model/errors.ts';

/**
 * Makes a file that lab will write at the end of its work, and its directory.
 * So lab notices a wrong path before the work begins.
 * @param option the option that names the file, such as `--junit`
 * @throws BadInput if lab cannot write the file
 */
export function prepareOutput(option: string, path: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, '');
  } catch (error) {
    throw badInput(option, `found "${path}", expected a file that lab can write: ${(error as Error).message}`);
  }
}

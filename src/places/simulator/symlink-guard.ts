import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { invalidInput } from '../../model/errors.ts';

/*
 * A state directory may come from an untrusted project. Symlinks inside a `FileTree` cannot escape it, but a
 * symlink at or above a tree's root would expose the real machine's files to the simulator.
 */

/** @throws InvalidInputError if any component of `relativePath` is a symlink */
export function assertNoSymlinkInPath(directory: string, relativePath: string): void {
  let path = directory;
  for (const name of relativePath.split('/')) {
    path = join(path, name);
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink())
      throw invalidInput('--host', `the simulator refuses to follow symlink ${path}`, 'choose another directory');
  }
}

/** @throws InvalidInputError if any entry in the directory is a symlink */
export function assertNoSymlinkEntries(directory: string): void {
  if (!existsSync(`${directory}/.`)) return;
  for (const name of readdirSync(directory)) assertNoSymlinkInPath(directory, name);
}

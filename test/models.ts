import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

/** All workers of a run have the same temporary directory (scratch.ts). A test may change TMPDIR later. */
const models = join(tmpdir(), 'models');

/**
 * Copies a model, such as a simulated lab that is up, into a directory.
 * The first test of a run that needs the model makes it. Tests of other workers wait for it.
 * @param name tells the models apart
 * @param make fills an empty directory
 */
export async function copyModel(name: string, make: (directory: string) => Promise<void>, target: string) {
  const directory = join(models, encodeURIComponent(name));
  // This file appears when `make` has ended. It holds the error, or nothing.
  const result = `${directory}.result`;
  if (isFirst(`${directory}.taken`)) {
    mkdirSync(directory);
    const error = await make(directory).then(
      () => '',
      (reason: unknown) => String(reason instanceof Error ? reason.stack : reason),
    );
    writeFileSync(`${result}.new`, error);
    renameSync(`${result}.new`, result);
  }
  while (!existsSync(result)) await setTimeout(20);
  const error = readFileSync(result, 'utf8');
  if (error !== '') throw new Error(`the model ${name} failed: ${error}`);
  await promisify(execFile)('cp', ['-a', '--sparse=always', `${directory}/.`, target]);
}

/** Removes a directory with a simulated lab. The `rm` of Node 20 takes several times as long. */
export function removeTree(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    (entry.isDirectory() ? removeTree : unlinkSync)(`${directory}/${entry.name}`);
  rmdirSync(directory);
}

/** Creates a file. @returns false if it exists already */
function isFirst(mark: string): boolean {
  mkdirSync(models, { recursive: true });
  try {
    writeFileSync(mark, '', { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

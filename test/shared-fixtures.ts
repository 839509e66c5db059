import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

/** All workers share one temporary directory (scratch.ts). Resolved now, because a test may change TMPDIR. */
const fixturesDirectory = join(tmpdir(), 'fixtures');

/**
 * Copies a fixture, such as a running simulated lab, into a directory. The first test that needs the fixture builds
 * it, while tests in other workers wait.
 * @param name - identifies the fixture
 * @param build - populates an empty directory
 */
export async function copyFixture(name: string, build: (directory: string) => Promise<void>, target: string) {
  const directory = join(fixturesDirectory, encodeURIComponent(name));
  // This file appears when `build` finishes. It contains the error, if any.
  const result = `${directory}.result`;
  if (tryCreateMarker(`${directory}.taken`)) {
    mkdirSync(directory);
    const error = await build(directory).then(
      () => '',
      (reason: unknown) => String(reason instanceof Error ? reason.stack : reason),
    );
    writeFileSync(`${result}.new`, error);
    renameSync(`${result}.new`, result);
  }
  while (!existsSync(result)) await setTimeout(20);
  const error = readFileSync(result, 'utf8');
  if (error !== '') throw new Error(`failed to build fixture "${name}": ${error}`);
  await promisify(execFile)('cp', ['-a', '--sparse=always', `${directory}/.`, target]);
}

/**
 * Creates a marker file.
 * @returns false if it already exists
 */
function tryCreateMarker(marker: string): boolean {
  mkdirSync(fixturesDirectory, { recursive: true });
  try {
    writeFileSync(marker, '', { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

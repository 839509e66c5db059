import { readFileBytes } from '../facts/file-bytes.ts';
import { diskHeaderBytes, parseRequiredDiskSize } from '../formats/disk-header.ts';
import { UnusableFileError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { advise, labRestart, verbatim, type Hint } from '../model/hint.ts';

/*
 * A file that exists is not necessarily complete: a manual cp or dd may have been interrupted, or the host may have
 * crashed. What is left may be the only copy of someone's data, so lab never overwrites it. The plan is refused
 * instead, with the command that moves the file aside.
 */

/**
 * Formats the commands that make lab create files afresh.
 * @param needsRestart - whether running guests may still be using the old files
 */
export function formatRecreateHint(host: HostReader, paths: readonly string[], needsRestart = false): Hint {
  const moves = paths.map((path) => `mv -i ${path} ${path}.old`).join(' && ');
  const next = needsRestart ? advise('then run: ', labRestart) : 'then rerun lab';
  return advise(`run this on ${host.name}: `, verbatim(moves), '\n', next);
}

/**
 * Creates the error for an incomplete file that lab can recreate.
 * @param defect - the evidence, such as `it is empty`
 */
export function createIncompleteFileError(host: HostReader, path: string, defect: string, needsRestart = false) {
  return new UnusableFileError(
    `${path} is incomplete: ${defect}`,
    advise(
      'restore the file from a backup; alternatively, to recreate it, ',
      formatRecreateHint(host, [path], needsRestart),
    ),
  );
}

/** Describes a file that is smaller than `minBytes`. Returns undefined if it is large enough. */
export function findSizeDefect(size: number, minBytes = 1): string | undefined {
  if (size === 0) return 'it is empty';
  return size < minBytes ? `it is ${size} bytes; expected at least ${minBytes}` : undefined;
}

/** Describes an OS disk that is blank, or shorter than its own header says. Returns undefined for any other. */
export async function readOsDiskDefect(host: HostReader, path: string): Promise<string | undefined> {
  const [stat, { code, bytes }] = await Promise.all([host.stat(path), readFileBytes(host, path, 0, diskHeaderBytes)]);
  if (stat?.kind !== 'file' || code !== 0) return undefined;
  const required = parseRequiredDiskSize(bytes);
  if (required === undefined && stat.size > 0) return 'it has neither a partition table nor an ext filesystem';
  return findSizeDefect(stat.size, required);
}

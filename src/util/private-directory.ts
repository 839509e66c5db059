import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { LabError } from '../model/errors.ts';
import { createDirectory } from './create-directory.ts';

/** Returns the UID that root maps to. Unprivileged tests run as namespace root but share /tmp with real root. */
function readOuterUid(): string {
  const map = '/proc/self/uid_map';
  return /^ *0 +(\d+)/m.exec(existsSync(map) ? readFileSync(map, 'utf8') : '')?.[1] ?? '0';
}

/** The UID that real root's files have inside a user namespace (user_namespaces(7)). */
const overflowUid = 65_534;

/** Whether other users are unable to rename or replace our files in this directory and all its ancestors. */
function isSafeParent(directory: string): boolean {
  const { uid, gid, mode } = statSync(directory);
  const hasTrustedOwner = [0, process.geteuid?.(), overflowUid].includes(uid);
  const isWritableByOthers = (mode & (gid === process.getegid?.() ? 0o002 : 0o022)) !== 0;
  const isSticky = (mode & 0o1000) !== 0;
  if (!hasTrustedOwner || (isWritableByOthers && !isSticky)) return false;
  return directory === '/' || isSafeParent(dirname(directory));
}

/**
 * Creates the temporary directory shared by all of a user's runs, and returns its path. This is /tmp/lab-UID, or
 * ~/.cache/lab-UID if another user has taken that name or could replace the directory.
 * @throws LabError if neither directory is safe, or any error from mkdir(2)
 */
export function createPrivateTempDirectory(): string {
  const uid = process.geteuid?.() ?? 0;
  const name = `lab-${uid === 0 ? readOuterUid() : uid}`;
  const candidates = [join(tmpdir(), name), join(homedir(), '.cache', name)];
  for (const directory of candidates) {
    createDirectory(dirname(directory), 0o700);
    if (!isSafeParent(realpathSync(dirname(directory)))) continue;
    if (!lstatSync(directory, { throwIfNoEntry: false })) createDirectory(directory, 0o700);
    const stats = lstatSync(directory);
    if (stats.isDirectory() && stats.uid === uid && (stats.mode & 0o077) === 0) return directory;
  }
  throw new LabError(
    `cannot create a private directory: other users have access to ${candidates.join(' and ')}`,
    'set TMPDIR to a directory that only you can write to',
  );
}

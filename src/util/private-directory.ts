import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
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

function getDirectoryName(): string {
  const uid = process.geteuid?.() ?? 0;
  return `lab-${uid === 0 ? readOuterUid() : uid}`;
}

/**
 * Creates the temporary directory shared by all of a user's runs, and returns its path. This is /tmp/lab-UID, or
 * ~/.cache/lab-UID if another user has taken that name or could replace the directory.
 * @throws LabError if neither directory is safe, or any error from mkdir(2)
 */
export const createPrivateTempDirectory = (): string =>
  createFirstSafeDirectory([tmpdir(), join(homedir(), '.cache')].map((parent) => join(parent, getDirectoryName())));

/** Linux limits the path of a socket to this many bytes (unix(7)). */
const maxSocketPathBytes = 107;

/**
 * Like `createPrivateTempDirectory`, for ssh(1)'s control sockets. /tmp replaces a TMPDIR that is too long for a
 * socket, or has a character that ssh would interpret: it expands %h and ${HOME}, and the latter has no escape.
 * @param nameBytes - the length of the socket's name
 */
export function createPrivateSocketDirectory(nameBytes: number): string {
  const isUsable = (path: string) =>
    Buffer.byteLength(path) + 1 + nameBytes <= maxSocketPathBytes && !/[%$"\\\n]/.test(path);
  const parents = new Set([tmpdir(), '/tmp', join(homedir(), '.cache')]);
  return createFirstSafeDirectory([...parents].map((parent) => resolve(parent, getDirectoryName())).filter(isUsable));
}

function createFirstSafeDirectory(candidates: readonly string[]): string {
  const uid = process.geteuid?.() ?? 0;
  for (const directory of candidates) {
    createDirectory(dirname(directory), 0o700);
    if (!isSafeParent(realpathSync(dirname(directory)))) continue;
    if (!lstatSync(directory, { throwIfNoEntry: false })) createDirectory(directory, 0o700);
    const stats = lstatSync(directory);
    if (stats.isDirectory() && stats.uid === uid && (stats.mode & 0o077) === 0) return directory;
  }
  throw new LabError(
    `cannot create a private directory: other users have access to ${candidates.join(' and ')}`,
    'set TMPDIR to a directory that has a short path and that only you can write to',
  );
}

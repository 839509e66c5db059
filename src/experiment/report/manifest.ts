import {
  appendFileSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { maskSecrets } from '../../model/secrets.ts';

/*
 * Tracks the files that lab writes into the user's project. Each report directory has a manifest of the entries
 * that lab created, and only those are ever removed. Symlinks are never followed because the project may be
 * untrusted.
 */

const manifestName = '.made-by-lab';

/** Returns the file type at a path without following symlinks, or undefined if the path does not exist. */
export function readFileKind(path: string): 'file' | 'directory' | 'link' | 'other' | undefined {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  if (!stat) return undefined;
  if (stat.isSymbolicLink()) return 'link';
  if (stat.isFile()) return 'file';
  return stat.isDirectory() ? 'directory' : 'other';
}

/** Returns whether the directory was created by lab, or is a copy of one that was. */
export const hasReportManifest = (directory: string): boolean =>
  readFileKind(directory) === 'directory' && readFileKind(join(directory, manifestName)) === 'file';

const readManifest = (directory: string): readonly string[] =>
  hasReportManifest(directory) ? readFileSync(join(directory, manifestName), 'utf8').split('\n') : [];

function addToManifest(path: string): void {
  const directory = dirname(path);
  const name = basename(path);
  if (hasReportManifest(directory) && !readManifest(directory).includes(name))
    appendFileSync(join(directory, manifestName), `${name}\n`);
}

/** Creates the manifest in an empty directory. */
export const createReportManifest = (directory: string): void =>
  writeFileSync(join(directory, manifestName), '', { flag: 'wx' });

/**
 * Creates a directory with an empty manifest, unless lab has already created it.
 * @throws any mkdir(2) error
 */
export function createTrackedDirectory(path: string): void {
  if (hasReportManifest(path)) return;
  mkdirSync(path);
  createReportManifest(path);
  addToManifest(path);
}

/**
 * Writes a file and adds it to the manifest. The write is atomic because a browser or another test may be reading
 * the file. Secrets are masked.
 */
export function writeTrackedFile(path: string, text: string): void {
  const tempPath = `${path}.${process.pid}.new`;
  rmSync(tempPath, { force: true });
  // Pages are rendered from masked data, because masking the markup could break their script.
  writeFileSync(tempPath, path.endsWith('.html') ? text : maskSecrets(text), { flag: 'wx' });
  addToManifest(path);
  renameSync(tempPath, path);
}

/** Removes the entries in a directory's manifest, and the directory itself if nothing else is left. */
export function removeTrackedFiles(directory: string): void {
  if (!hasReportManifest(directory)) return;
  const listed = readManifest(directory);
  for (const name of readdirSync(directory)) {
    if (!listed.includes(name)) continue;
    const path = join(directory, name);
    if (readFileKind(path) === 'file') rmSync(path);
    else removeTrackedFiles(path);
  }
  rmSync(join(directory, manifestName), { force: true });
  if (readdirSync(directory).length === 0) rmdirSync(directory);
}

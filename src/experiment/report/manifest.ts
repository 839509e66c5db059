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
import { redactSecrets, redactSecretsInData } from '../../model/redact.ts';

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

/** The write is atomic because a browser or another test may be reading the file. */
function replaceTrackedFile(path: string, text: string): void {
  const tempPath = `${path}.${process.pid}.new`;
  rmSync(tempPath, { force: true });
  writeFileSync(tempPath, text, { flag: 'wx' });
  addToManifest(path);
  renameSync(tempPath, path);
}

/** Writes a text or JSON file, with secrets redacted, and adds it to the manifest. */
export const writeTrackedFile = (path: string, text: string): void => replaceTrackedFile(path, redactSecrets(text));

/** Like `writeTrackedFile`, but redacts the data before it is rendered, because redaction could break the markup. */
export const writeTrackedPage = <T>(path: string, data: T, render: (data: T) => string): void =>
  replaceTrackedFile(path, render(redactSecretsInData(data)));

/** Appends whole lines, with secrets redacted, to a file that `writeTrackedFile` has created. */
export const appendToTrackedFile = (path: string, lines: string): void => appendFileSync(path, redactSecrets(lines));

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

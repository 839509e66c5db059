import { hash } from 'node:crypto';
import { parseOwnershipMarker, addMarkerChecksum, stripMarkerChecksum } from '../formats/ownership-marker.ts';
import { type Change, command, type ManuallyEditedFile, file, type FileChange, decodeText } from '../model/change.ts';
import type { FileReader, HostReader } from '../model/host.ts';
import { describeRemovedLines } from '../util/removed-lines.ts';
import type { HostReaders, Task } from '../model/step.ts';
import {
  listNamesToAdopt,
  getParentDirectory,
  createUnmanagedError,
  planMissingDirectories,
  type OwningLab,
} from './ownership.ts';
import { isStockPackageFile } from './packages.ts';
import { task } from './task.ts';

/** Returns the backup path for a file that existed before lab replaced it. `lab destroy` restores this backup. */
export const getOriginalBackupPath = (path: string) => `${path}.before-lab`;

/** Returns the backup path for a manually edited file. It includes a digest, so each edit is saved only once. */
export const getEditBackupPath = (path: string, edited: Uint8Array | string): string =>
  getDigestBackupPath(path, hash('sha256', edited));

function getDigestBackupPath(path: string, digest: string): string {
  const backup = `${path}.by-hand-${digest.slice(0, 8)}`;
  // Red Hat's network script brings up every ifcfg-* file unless it has a suffix such as .bak.
  return path.includes('/network-scripts/ifcfg-') ? `${backup}.bak` : backup;
}

/** Returns whether a path on a host is one of these backups. */
export const isBackupPath = (path: string): boolean => /\.(before-lab|by-hand-\w+)$/.test(path);

/** A text file on a host whose contents lab manages. */
export interface ManagedFile extends Pick<FileChange, 'from'> {
  readonly path: string;
  readonly mode: number;
  /** The contents, with the ownership marker (formats/ownership-marker.ts). The checksum is added automatically. */
  readonly text: string;
  /** The package that ships this file. Its unmodified version is backed up and replaced without prompting. */
  readonly providedBy?: string;
  /** A hint on how to avoid this file by changing lab.yaml, shown if the file has another owner. */
  readonly alternative?: string;
}

/**
 * Returns the changes that bring a managed file up to date. The old version is backed up with a hard link and then
 * replaced by a rename, so the path always exists.
 * @throws UnmanagedObjectError if the existing file is unmanaged, unless it is a stock package file or being
 *   adopted
 */
export async function planManagedFile(
  { host }: Pick<HostReaders, 'host'>,
  owner: OwningLab,
  { path, mode, text, providedBy, alternative, from }: ManagedFile,
): Promise<readonly Change[]> {
  const desired = addMarkerChecksum(text, path);
  const [bytes, stat] = await Promise.all([host.readFile(path), host.stat(path)]);
  const current = decodeText(bytes);
  if (stat?.mode === mode && current === desired) return [];
  const write = { ...file(path, mode, desired, bytes), from };
  const readStockStatus = async () =>
    providedBy !== undefined && isStockPackageFile(host, { name: providedBy, path }, bytes);
  if (stat === undefined || bytes === undefined || current === undefined) {
    const directories = await planMissingDirectories(host, getParentDirectory(path), owner.name);
    // If the package is not installed yet, it will add its version before this step runs, so plan the backup now.
    return [...directories, ...((await readStockStatus()) === 'comes' ? [backUpOriginalCommand(path)] : []), write];
  }
  const marker = parseOwnershipMarker(current, path);
  if (marker?.lab === owner.name) {
    const isEdited = !marker.intact && stripMarkerChecksum(current) !== stripMarkerChecksum(desired);
    return isEdited ? planEditedFileOverwrite(write, host) : [write];
  }
  const isStock = marker === undefined && (await readStockStatus()) === true;
  if (!isStock && !owner.adopt?.includes(path))
    throw createUnmanagedError(path, marker?.lab, listNamesToAdopt(owner.adopt, path), alternative);
  const original = decodeText(await host.readFile(getOriginalBackupPath(path)));
  // Keep the first backup, because `lab destroy` restores it.
  const backup =
    original === undefined || original === current ? getOriginalBackupPath(path) : getEditBackupPath(path, bytes);
  const destroys = isStock
    ? undefined
    : describeRemovedLines(`${host.name}:${path} (backup: ${backup})`, current, desired);
  const notice = destroys && `replacing ${host.name}:${path}; your version is kept as ${backup}`;
  // An earlier run may have been killed after creating the backup but before writing the file.
  return [...(original === current ? [] : [backupCommand(path, backup)]), { ...write, destroys, notice }];
}

const backupCommand = (path: string, to: string) =>
  command(['ln', path, to], { why: `back up ${path} to ${to}`, creates: to });
const backUpOriginalCommand = (path: string) => backupCommand(path, getOriginalBackupPath(path));

/**
 * Returns the changes that back up and overwrite a manually edited file. They require approval.
 * @param displayName - the file name to use in messages
 */
export async function planEditedFileOverwrite(
  write: FileChange,
  files: Pick<FileReader, 'stat'>,
  displayName = write.path,
): Promise<readonly Change[]> {
  const { changes, manualEdit } = await planFileBackup(
    files,
    write.path,
    hash('sha256', write.before ?? ''),
    displayName,
  );
  return [...changes, { ...write, manualEdit }];
}

/**
 * Returns the changes that create a backup next to a file, and the names to show in the approval prompt.
 * @param digest - the file's SHA-256
 */
export async function planFileBackup(
  files: Pick<FileReader, 'stat'>,
  path: string,
  digest: string,
  displayName = path,
): Promise<{ readonly changes: readonly Change[]; readonly manualEdit: ManuallyEditedFile }> {
  const backup = getDigestBackupPath(path, digest);
  const changes = (await files.stat(backup)) ? [] : [backupCommand(path, backup)];
  return { changes, manualEdit: { file: displayName, backup: getDigestBackupPath(displayName, digest) } };
}

/** Writes a managed file on the host. */
export const ensureManagedFile = (title: string, owner: OwningLab, desired: ManagedFile): Task =>
  task({ title }, (readers) => planManagedFile(readers, owner, desired));

/**
 * Returns the changes that remove a managed file or restore the original. Returns an empty list if the file does
 * not belong to this lab.
 */
export async function planManagedFileRemoval(host: HostReader, lab: string, path: string): Promise<readonly Change[]> {
  const [bytes, original] = await Promise.all([host.readFile(path), host.stat(getOriginalBackupPath(path))]);
  const marker = parseOwnershipMarker(decodeText(bytes) ?? '', path);
  if (marker?.lab !== lab) return [];
  const destroys = marker.intact ? path : `${path}, which was edited manually`;
  return original
    ? [command(['mv', '-f', getOriginalBackupPath(path), path], { destroys, why: `restore the original ${path}` })]
    : [command(['rm', '-f', path], { destroys })];
}

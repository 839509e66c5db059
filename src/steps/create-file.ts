import type { Guest } from '../config/lab.ts';
import { formatBinarySize } from '../config/sizes.ts';
import { $, type Change, type CommandChange, decodeText, noticeChange } from '../model/change.ts';
import { UnusableFileError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { HostReaders, Task } from '../model/step.ts';
import { createIncompleteFileError, findSizeDefect, formatRecreateHint, readOsDiskDefect } from './incomplete-files.ts';
import {
  getParentDirectory,
  planMissingDirectories,
  type OwningLab,
  planFileAdoption,
  readOwnershipXattr,
} from './ownership.ts';
import { task } from './task.ts';
import { advise } from '../model/hint.ts';

/** A key or disk to create. It is readable only by root, because disks contain keys too. */
export interface CreateFileOptions {
  readonly path: string;
  readonly owner: OwningLab;
  /** Set for a key. Its directory is created if necessary, and this mode is enforced on an existing key. */
  readonly keyMode?: 0o400 | 0o600;
  /** The size that an existing file must have. */
  readonly bytes?: number;
  /** Set for a VM's OS disk: the image that it is cloned from. */
  readonly baseImage?: string;
  /** The guests that may use the file as a disk. Omitted for a base image, which holds no guest's data. */
  readonly users?: readonly Pick<Guest, 'name' | 'host' | 'domainFile'>[];
  /** Returns whether an existing file can be used as is, even without an ownership marker. */
  readonly isUsable?: (readers: HostReaders) => boolean | Promise<boolean>;
  /** A hint on how to avoid this path by changing lab.yaml. */
  readonly alternative?: string;
}

/** Long enough to copy a disk image. */
const timeoutMs = 1_800_000;

/** The smallest authkey that corosync accepts. Every key that lab generates is longer. */
const minKeyBytes = 128;

/**
 * Creates a file if it is missing. An existing file is never replaced.
 * @param createCommand - returns the command that writes the file at a given path
 * @throws UnmanagedObjectError during planning if the file was neither created by this lab nor passed to `--adopt`
 * @throws UnusableFileError during planning if the file is incomplete or has the wrong size
 */
export function ensureFileCreated(
  title: string,
  options: CreateFileOptions,
  createCommand: (path: string) => CommandChange,
): Task {
  const { path, owner, keyMode, baseImage } = options;
  return task({ title }, async (readers): Promise<readonly Change[]> => {
    const { host } = readers;
    const [existing, isUsable, base] = await Promise.all([
      host.stat(path),
      options.isUsable?.(readers),
      baseImage === undefined ? undefined : host.stat(baseImage),
    ]);
    if (isUsable) return [];
    if (!existing) {
      const directories = keyMode ? await planMissingDirectories(host, getParentDirectory(path), owner.name) : [];
      const destroys = await describeDataLoss(readers, options);
      const write = (tempPath: string) => [{ ...createCommand(tempPath), timeoutMs }];
      return [...directories, { is: 'new', path, lab: owner.name, mode: keyMode ?? 0o600, write, destroys }];
    }
    const adopted = await planFileAdoption(host, path, owner, options.alternative);
    const { kind, size, mode } = existing;
    const isManaged = adopted.length === 0;
    if (kind !== 'file')
      throw new UnusableFileError(`${path} is a ${kind}, not a file`, formatRecreateHint(host, [path]));
    assertConfiguredSize(host, options, size, isManaged);
    // A small clone may just predate a larger base image, so its own header decides.
    const isSuspectClone = baseImage !== undefined && (!isManaged || size < (base?.size ?? Infinity));
    const defect = isSuspectClone ? await readOsDiskDefect(host, path) : findSizeDefect(size);
    if (defect) throw createIncompleteFileError(host, path, defect, isManaged);
    if (keyMode === undefined) return adopted;
    const chmod = mode === keyMode ? [] : [$`chmod 0${keyMode.toString(8)} ${path}`];
    return [...adopted, ...chmod, ...(await checkKeyLength(host, path, size, isManaged))];
  });
}

/** @throws UnusableFileError if a disk's size differs from lab.yaml */
function assertConfiguredSize(host: HostReader, options: CreateFileOptions, size: number, isManaged: boolean): void {
  const { path, bytes, users } = options;
  if (bytes === undefined || size === bytes) return;
  const isValidSize = size > 0 && size % 1024 ** 2 === 0;
  const keep = isValidSize
    ? `if the file is complete, keep it by setting its size to ${formatBinarySize(size)} in lab.yaml\n`
    : '';
  const replace = users
    ? 'to replace it with an empty disk'
    : 'to rebuild it (existing guests keep their current disks)';
  throw new UnusableFileError(
    `${path} is ${size} bytes, but lab.yaml specifies ${bytes} bytes, and lab does not resize disks`,
    advise(`${keep}${replace}, `, formatRecreateHint(host, [path], isManaged && users !== undefined)),
  );
}

/**
 * Returns a notice when a short key is adopted. It may be a passphrase, which fence_xvm accepts.
 * @throws UnusableFileError if a key that lab generated has been truncated
 */
async function checkKeyLength(host: HostReader, path: string, size: number, isManaged: boolean) {
  const defect = findSizeDefect(size, minKeyBytes);
  if (!defect) return [];
  if (!isManaged) return [noticeChange(`${path} is only ${size} bytes long; it works, but may be easy to guess`)];
  const wasAdopted = (await readOwnershipXattr(host, path, 'before')) !== undefined;
  if (wasAdopted) return [];
  throw createIncompleteFileError(host, path, defect, true);
}

/**
 * Detects a lost disk. Domain config files are written only after their disks exist, so a missing disk that is
 * already referenced has been lost, and replacing it with an empty one requires approval.
 */
async function describeDataLoss(
  { on }: HostReaders,
  { path, users = [] }: CreateFileOptions,
): Promise<string | undefined> {
  const files = await Promise.all(users.map(({ host, domainFile }) => on(host).readFile(domainFile)));
  const name = path.slice(path.lastIndexOf('/'));
  const refersToDisk = (text = '') =>
    text
      .replaceAll(/^\s*#.*/gm, '')
      .split(/[\s"',<]/)
      .some((word) => word.endsWith(name));
  const user = users.find((_, n) => refersToDisk(decodeText(files[n])));
  return user && `${user.name}'s data on ${path} (the file is missing and would be recreated)`;
}

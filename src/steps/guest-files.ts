import {
  findUserAppendedText,
  parseOwnershipMarker,
  addMarkerChecksum,
  stripMarkerChecksum,
} from '../formats/ownership-marker.ts';
import { type Change, command, placeholderChange, file } from '../model/change.ts';
import { LabError } from '../model/errors.ts';
import type { FileReader, HostReader } from '../model/host.ts';
import { hasAdoptionBackup } from './adoption-backups.ts';
import { planEditedFileOverwrite } from './managed-file.ts';
import { advise, labUp } from '../model/hint.ts';

/** A text file on a guest. If its format allows comments, it starts with an ownership marker. */
interface TextFile {
  readonly path: string;
  readonly mode: number;
  readonly text: string;
  /** Returns whether it is safe to write the file while the guest is running. */
  readonly live?: (current: string) => boolean;
  /** Returns new contents that preserve the user's added settings, or `current` if no change is needed. */
  readonly keep?: (current: string) => string;
}

/** A file copied from the host. Its contents and diffs are hidden unless it is public. */
interface CopiedFile {
  readonly path: string;
  readonly mode: number;
  readonly from: string;
  /** The file is not secret, and users may edit it. */
  readonly isPublic?: true;
}

interface AbsentFile {
  readonly path: string;
  /**
   * If `true`, the file must be unique to each guest (an SSH host key, for example). It is removed if it still
   * matches the image or if it came with an adopted guest.
   *
   * If a list, the services that must not start at boot. `path` is then a runlevel directory such as
   * /etc/rc.d/rc3.d.
   */
  readonly absent: true | readonly string[];
  /** For a file that the guest generates, returns whether it is out of date and should also be removed. */
  readonly isStale?: (current: string) => boolean;
}

/** The desired state of a root-owned file on a guest. */
export type GuestFileSpec = TextFile | CopiedFile | AbsentFile;

/** Where to read and write a guest's files. */
export interface GuestFileContext {
  readonly guest: string;
  /** Reads files by their path in the guest. */
  readonly files: FileReader;
  /** The prefix for writes: a staging directory on the host if the guest is off, or '' if it is running. */
  readonly root: string;
  readonly host: HostReader;
  /** Reads the image from which the guest's disk was cloned. */
  readonly original?: FileReader;
  /** Whether the guest is being adopted, in which case its files are the user's. */
  readonly isAdopted?: boolean;
}

/**
 * Compares a running guest's files with their desired state. Missing files are written immediately, since that can
 * neither overwrite an edit nor contradict what a program has already read.
 * @returns the paths of outdated files that can be written only while the guest is off, and the changes for the
 *   rest
 */
export async function diffRunningGuestFiles(context: GuestFileContext, files: readonly GuestFileSpec[]) {
  const [plans, stats] = await Promise.all([
    Promise.all(files.map((desired) => planGuestFile(context, desired))),
    Promise.all(files.map(({ path }) => context.files.stat(path))),
  ]);
  const wrong: string[] = [];
  const liveChanges: Change[] = [];
  for (const [n, desired] of files.entries()) {
    const changes = plans[n] ?? [];
    const before = changes.find((change) => change.is === 'file')?.before;
    const canWriteNow = !stats[n] || (before && 'live' in desired && desired.live?.(stripAppendedLines(before)));
    if (canWriteNow) liveChanges.push(...changes);
    else if (changes.length > 0) wrong.push(desired.path);
  }
  return { wrong, changes: liveChanges };
}

/** Returns the change that copies a file from the host. For a running guest, it is relayed through lab's memory. */
function copyFromHost({ host, root }: GuestFileContext, { from, path, mode }: CopiedFile, before?: ''): Change {
  if (root !== '')
    return command(['install', '-D', '-o', 'root', '-g', 'root', '-m', `0${mode.toString(8)}`, from, root + path], {
      before,
    });
  return {
    is: 'act',
    message: `copy ${host.name}:${from} to ${path}`,
    async act(guest) {
      const bytes = await host.readFile(from);
      if (bytes === undefined)
        throw new LabError(`${from} not found on ${host.name}`, advise('to recreate the file, run: ', labUp));
      await guest.writeFile(path, bytes, mode);
    },
  };
}

/** Returns the changes that bring a guest file up to date, preserving any lines that the user has appended. */
export async function planGuestFile(context: GuestFileContext, desired: GuestFileSpec): Promise<readonly Change[]> {
  if ('absent' in desired) return [];
  const { files, host, root } = context;
  const path = root + desired.path;
  if ('from' in desired && !desired.isPublic) {
    // Compare digests, because a secret must not leave its host.
    const reads = [files.stat(desired.path), files.digest(desired.path), host.digest(desired.from)] as const;
    const [stat, current, source] = await Promise.all(reads);
    return stat?.mode === desired.mode && current === source ? [] : [copyFromHost(context, desired, stat && '')];
  }
  const [stat, before, managedBytes] = await Promise.all([
    files.stat(desired.path),
    files.readFile(desired.path),
    'from' in desired ? host.readFile(desired.from) : new TextEncoder().encode(addMarkerChecksum(desired.text)),
  ]);
  // There is nothing to compare if the guest does not have the file or an earlier step has yet to create the
  // source.
  if (managedBytes === undefined || (before === undefined && 'from' in desired))
    return 'from' in desired ? [copyFromHost(context, desired, stat && '')] : [];
  if ('text' in desired && desired.keep && before) {
    const current = stripAppendedLines(before);
    const text = desired.keep(current);
    return text === current && stat?.mode === desired.mode
      ? []
      : planGuestFile(context, { ...desired, keep: undefined, text });
  }
  // Empty if no lines were appended, and undefined if the managed lines were edited.
  const added = before && findAppendedBytes(managedBytes, before);
  const after = Buffer.concat([managedBytes, added ?? new Uint8Array()]);
  const write = { ...file(path, desired.mode, after, before), isStaged: root !== '' };
  if (before === undefined) return [write];
  // An interrupted write leaves a truncated file.
  const isPrefix = Buffer.from(write.after).indexOf(before) === 0;
  if (isPrefix && before.length === write.after.length && stat?.mode === desired.mode) return [];
  if (await hasAdoptionBackup(files, desired.path)) return [write];
  if (isPrefix || added !== undefined || !(await isEdited(context, desired, before)))
    return [{ ...write, isGenerated: !context.isAdopted || undefined }];
  // The backup path is prefixed with `root`, but `files` expects a guest path.
  const inGuest: Pick<FileReader, 'stat'> = { stat: (backup) => files.stat(backup.slice(root.length)) };
  const changes = await planEditedFileOverwrite(write, inGuest, `${context.guest}:${desired.path}`);
  // If the guest is off, writes go to a staging directory on the host. The backup is a hard link to the existing
  // version, so stage that version first.
  return root === '' ? changes : [{ ...write, after: before }, ...changes];
}

/** Returns the debugfs(8) requests that remove a file or stop services from starting at boot. */
export async function buildDebugfsRemovalRequests(
  { files, original }: GuestFileContext,
  file: GuestFileSpec,
): Promise<readonly string[]> {
  if (!('absent' in file)) return [];
  const { path, absent } = file;
  if (absent === true) {
    const current = await files.digest(path);
    if (current === undefined) return [];
    const [inImage, bytes] = await Promise.all([original?.digest(path), file.isStale && files.readFile(path)]);
    const isStale = file.isStale?.(new TextDecoder().decode(bytes));
    return current === inImage || isStale || (await hasAdoptionBackup(files, path)) ? [`rm ${path}`] : [];
  }
  // Rename S21cman to K21cman; if chkconfig(8) found neither, it would re-enable the service. debugfs cannot
  // rename, so `ln` adds the new name and `unlink` removes the old one. Neither changes the file's link count.
  const names = (await files.list(path)) ?? [];
  const started = names.filter((name) => /^S\d\d/.test(name) && absent.includes(name.slice(3)));
  return started.flatMap((name) => {
    const killName = `K${name.slice(1)}`;
    const start = `${path}/${name}`;
    const kill = `${path}/${killName}`;
    return [...(names.includes(killName) ? [`rm ${kill}`] : []), `ln ${start} ${kill}`, `unlink ${start}`];
  });
}

/** Describes the removals that may be needed, for a dry run in which the disk does not exist yet. */
export function planExpectedRemovals(files: readonly GuestFileSpec[]): readonly Change[] {
  const absentFiles = files.filter((file) => 'absent' in file);
  const removed = absentFiles.filter(({ absent }) => absent === true).map(({ path }) => path);
  const services = new Set(absentFiles.flatMap(({ absent }) => (absent === true ? [] : absent)));
  return [
    ...(removed.length > 0 ? [placeholderChange(`remove ${removed.join(', ')} if present`)] : []),
    ...(services.size > 0 ? [placeholderChange(`prevent ${[...services].join(', ')} from starting at boot`)] : []),
  ];
}

/** Returns a file's text without the lines that the user appended after the managed ones. */
function stripAppendedLines(bytes: Uint8Array): string {
  const text = new TextDecoder().decode(bytes);
  return text.slice(0, text.length - (findUserAppendedText(text) ?? '').length);
}

/** Returns the lines that the user appended, or undefined if the managed lines were edited. */
function findAppendedBytes(managedBytes: Uint8Array, current: Uint8Array): Uint8Array | undefined {
  if (Buffer.from(current).indexOf(managedBytes) === 0) return current.subarray(managedBytes.length);
  const added = findUserAppendedText(new TextDecoder().decode(current));
  return added === undefined ? undefined : new TextEncoder().encode(added);
}

/** Returns whether the managed lines were edited. A file without an ownership marker is compared with the image. */
async function isEdited({ original }: GuestFileContext, desired: TextFile | CopiedFile, current: Uint8Array) {
  const text = new TextDecoder().decode(current);
  if (parseOwnershipMarker(text))
    return !('text' in desired && stripMarkerChecksum(text) === stripMarkerChecksum(desired.text));
  const inImage = await original?.readFile(desired.path);
  return original !== undefined && (inImage === undefined || Buffer.compare(inImage, current) !== 0);
}

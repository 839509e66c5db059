import { hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path/posix';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import { MiB } from '../config/sizes.ts';
import { type Change, getNewContentDigest, file, type FileChange } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { readOrThrow } from '../util/run-or-throw.ts';
import { findWindowsFormat, readFirstLine } from '../util/user-program.ts';
import { planFileBackup } from './managed-file.ts';
import { type GuestTreeEntry, isSameEntry, readGuestTree } from './trees/read-tree.ts';
import { planTreeUpload } from './trees/send-tree.ts';
import { assertNoUnsafeLinks } from './unsafe-links.ts';
import {
  hasExecutableBit,
  isSecretFile,
  type LocalDirectory,
  type LocalDirectoryEntry,
  type LocalFile,
  type SetupFile,
} from '../config/guest-content.ts';

/** Copies one file or directory from `setup.files` to a guest. */
export interface SetupFileCopy {
  readonly to: string;
  /** Returns a digest of everything to be copied. */
  readonly digest: () => string;
  /** Like `digest`, but also covers the mode of the copy. */
  readonly sourceDigest: () => string;
  /** Reads what the guest has at the paths that the copy writes. Missing ones are omitted. */
  readonly readEntries: (guest: HostReader) => Promise<readonly CopiedEntry[]>;
  /** Programs are reloaded on every run, whereas other files may be in use by a running service. */
  readonly isProgram: boolean;
  /** The changes for a new guest. */
  readonly expectedChanges: readonly Change[];
  /**
   * Returns the changes that are still needed.
   * @param recorded - the contents of the guest's setup record
   * @param edited - further record lines, for contents that `setup.run` has produced
   */
  readonly plan: (guest: HostReader, recorded: string, edited?: string) => Promise<readonly Change[]>;
}

interface CopiedEntry extends GuestTreeEntry {
  readonly path: string;
  readonly sourceContent: string;
}

async function readCopiedEntries(
  guest: HostReader,
  root: string,
  sources: readonly Pick<LocalDirectoryEntry, 'name' | 'content'>[],
): Promise<readonly CopiedEntry[]> {
  const found = await readGuestTree(
    guest,
    root,
    sources.map(({ name }) => name),
  );
  return sources.flatMap(({ name, content }) => {
    const entry = found.get(name);
    return entry ? { ...entry, path: join(root, name), sourceContent: content() } : [];
  });
}

/** Renders a line of a guest's setup record, which tracks what lab has written. */
export const renderSetupRecordLine = (digest: string, name: string) =>
  `${digest}  ${name.replaceAll('\n', String.raw`\n`)}\n`;

/**
 * Prepares to copy a `setup.files` entry.
 * @throws InvalidInputError if the file or directory cannot be read
 */
export function createSetupFileCopy({ from, ...desired }: SetupFile): SetupFileCopy {
  if ('entries' in from) return createDirectoryCopy(from, desired);
  const write = createUploadChange(from, desired);
  return {
    to: write.path,
    digest: () => from.digest(),
    sourceDigest: () => `${from.digest()} ${write.mode}`,
    readEntries: (guest) =>
      readCopiedEntries(guest, dirname(write.path), [{ name: basename(write.path), content: () => from.digest() }]),
    isProgram: (write.mode & 0o111) !== 0,
    expectedChanges: [write],
    async plan(guest, recorded, edited = '') {
      const changes = await planWrite(guest, write, recorded + edited);
      if (changes.length > 0) await assertNoUnsafeLinks(guest, [dirname(write.path)]);
      return changes;
    },
  };
}

/**
 * Describes the first script in `setup.files` that is in Windows format. Such a script is not rejected, because a
 * command may convert it, or pass it to an interpreter that accepts the format.
 */
export function describeWindowsScript(files: readonly Pick<SetupFile, 'from'>[]): string | undefined {
  const paths = files.flatMap(({ from }) =>
    'entries' in from ? from.entries().flatMap(({ kind, path }) => (kind === 'file' ? path : [])) : from.path,
  );
  for (const path of paths) {
    const [line, name] = [readFirstLine(path), relative('', path)];
    const problem = (/^\uFEFF?#!/.test(line) || path.endsWith('.sh')) && findWindowsFormat(line, name);
    if (problem) return `the script ${name} ${problem.message}; ${problem.hint}`;
  }
  return undefined;
}

/**
 * Creates the change that copies a local file to the guest. Unless lab.yaml sets a mode, a private file stays
 * private and an executable file stays executable.
 */
export function createUploadChange(
  from: LocalFile,
  { to, mode: configuredMode, isProgram }: Omit<SetupFile, 'from' | 'place'>,
): FileChange {
  const defaultMode = isProgram || hasExecutableBit(from) ? 0o755 : 0o644;
  const mode = configuredMode ?? (isSecretFile(from) ? defaultMode & (from.mode() | 0o700) : defaultMode);
  const secret = isSecretFile(from) || (mode & 0o077) === 0 || undefined;
  if (!from.isLarge()) return { ...file(to, mode, from.read()), secret };
  return { ...createStreamedWrite(to, mode, from.path, from.size(), () => from.digest()), secret };
}

const createStreamedWrite = (
  to: string,
  mode: number,
  local: string,
  length: number,
  digest: () => string,
): FileChange => ({
  ...file(to, mode, ''),
  large: { length, digest, stream: () => createReadStream(local) },
});

const typeConflictError = (guest: HostReader, path: string, found: string, desired: string) =>
  new RefusedError(
    `${path} is a ${found} on ${guest.name}, but setup.files would replace it with a ${desired}`,
    'set "to" in the setup.files entry to the full destination path, not the parent directory',
  );

/**
 * Returns the changes that write a file. An existing version that lab did not write is backed up next to it.
 * Overwriting a manual edit to a managed file also requires approval.
 */
async function planWrite(guest: HostReader, desired: FileChange, recorded: string): Promise<readonly Change[]> {
  const { path, mode, large } = desired;
  const stat = await guest.stat(path);
  if (stat && stat.kind !== 'file')
    throw typeConflictError(guest, path, stat.kind === 'directory' ? 'directory' : 'special file', 'file');
  const digest = stat && (await guest.digest(path));
  if (!stat || digest === undefined) return [desired];
  const isSame = digest === getNewContentDigest(desired);
  if (isSame && stat.mode === mode) return [];
  // Only the diff needs the bytes.
  const write = large || stat.size > MiB ? desired : { ...desired, before: await guest.readFile(path) };
  if (isSame || recorded.includes(renderSetupRecordLine(digest, path))) return [write];
  const { changes, manualEdit } = await planFileBackup(guest, path, digest, `${guest.name}:${path}`);
  const isEdited = recorded.includes(renderSetupRecordLine('', path));
  return [...changes, isEdited ? { ...write, manualEdit } : write];
}

/** Merges a directory into its destination. It has a separate record because it may contain a great many files. */
function createDirectoryCopy(from: LocalDirectory, { to, mode }: Omit<SetupFile, 'from'>): SetupFileCopy {
  const entries = from.entries().map((entry) => ({
    ...entry,
    mode: entry.kind === 'file' && mode !== undefined ? mode : entry.mode & 0o755,
  }));
  const recordPath = `${GUEST_STATE_DIRECTORY}/setup-${hash('sha256', to).slice(0, 12)}`;
  const description = `from ${from.path} to ${to}`;
  const renderLine = (content: string, { name }: LocalDirectoryEntry) => renderSetupRecordLine(content, join(to, name));
  async function plan(guest: HostReader, _: string, edited = ''): Promise<readonly Change[]> {
    const names = entries.map(({ name }) => name);
    const [found, hasRecord] = await Promise.all([readGuestTree(guest, to, names), guest.stat(recordPath)]);
    // `readFile` rejects large files.
    const recorded = hasRecord ? (await readOrThrow(guest, ['tail', '-n', '+1', recordPath])).stdout : '';
    const lines = new Set((recorded + edited).split(/(?<=\n)/));
    const differing = entries.filter((entry) => needsCopy(guest, join(to, entry.name), entry, found.get(entry.name)));
    await assertNoUnsafeLinks(guest, [...new Set(differing.map(({ name }) => dirname(join(to, name))))]);
    const isUnmanaged = (entry: LocalDirectoryEntry) => {
      const { kind, content = '' } = found.get(entry.name) ?? {};
      return kind === 'file' && entry.kind === 'file' && !lines.has(renderLine(content, entry));
    };
    const replace = ({ name, mode, path, size, content }: LocalDirectoryEntry) =>
      planWrite(guest, createStreamedWrite(join(to, name), mode, path, size, content), recorded);
    const managed = differing.filter((entry) => !isUnmanaged(entry));
    const replaced = await Promise.all(differing.filter(isUnmanaged).map(replace));
    const backups = await Promise.all(
      managed.map((entry) => planLinkBackups(guest, to, entry, found.get(entry.name), lines)),
    );
    const text = entries
      .flatMap((entry) => (entry.kind === 'directory' ? [] : renderLine(entry.content(), entry)))
      .join('');
    const recordChanges = text === recorded ? [] : [{ ...file(recordPath, 0o600, text), secret: true as const }];
    return [...backups.flat(), ...planTreeUpload(from, managed, to, description), ...replaced.flat(), ...recordChanges];
  }
  return {
    to,
    digest: () => from.digest(),
    sourceDigest: () => `${from.digest()} ${mode ?? ''}`,
    readEntries: (guest) => readCopiedEntries(guest, to, entries),
    isProgram: false,
    expectedChanges: planTreeUpload(from, entries, to, description),
    plan,
  };
}

/**
 * Returns whether an entry needs to be copied. An existing directory, or a symlink in its place, is left alone.
 * @throws RefusedError if the destination has an incompatible file type
 */
function needsCopy(
  guest: HostReader,
  path: string,
  desired: LocalDirectoryEntry,
  found: GuestTreeEntry | undefined,
): boolean {
  if (!found) return true;
  const isDirectory = desired.kind === 'directory';
  if (isDirectory && (found.kind === 'directory' || found.kind === 'link')) return false;
  if (isDirectory || found.kind === 'directory' || found.kind === 'other')
    throw typeConflictError(guest, path, found.kind === 'other' ? 'special file' : found.kind, desired.kind);
  return !isSameEntry(desired, found);
}

/** Plans the backup of an unmanaged symlink, or of a file that a symlink will replace. */
async function planLinkBackups(
  guest: HostReader,
  to: string,
  { name }: LocalDirectoryEntry,
  found: GuestTreeEntry | undefined,
  recorded: ReadonlySet<string>,
): Promise<readonly Change[]> {
  const path = join(to, name);
  if (!found || recorded.has(renderSetupRecordLine(found.content, path))) return [];
  return (await planFileBackup(guest, path, hash('sha256', found.content))).changes;
}

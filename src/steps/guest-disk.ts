import { createImageFileReader, hasDirtyJournal, readRootFilesystemOffset } from '../facts/image-root.ts';
import { flatMapAsync } from '../util/async-arrays.ts';
import { type Change, command } from '../model/change.ts';
import { CommandFailedError, RefusedError } from '../model/errors.ts';
import type { FileReader, Host, HostReader } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { HostReaders, Task } from '../model/step.ts';
import {
  planExpectedRemovals,
  type GuestFileSpec,
  type GuestFileContext,
  planGuestFile,
  buildDebugfsRemovalRequests,
} from './guest-files.ts';
import { listPathPrefixes, getParentDirectory } from './ownership.ts';
import copyIntoImage from './copy-into-image.sh';
import { task } from './task.ts';
import { formatImageFileRemoval } from '../util/image-file-removal.ts';
import { quoteShellWord } from '../model/quote.ts';
import { runToExit } from '../util/run-or-throw.ts';
import { advise, verbatim } from '../model/hint.ts';

/** Host-side access to a powered-off guest's files. Methods must never follow guest symlinks to host files. */
export interface OfflineGuestDisk {
  /** The VM's disk image or the container's directory. */
  readonly path: string;
  /** Returns a reader that takes guest paths. Its `stat` does not follow symlinks. */
  files(host: HostReader): FileReader;
  /** Returns a reader for the image that the guest was cloned from. */
  original(host: HostReader): FileReader;
  /** Returns a shell command that the user can run to remove a file from the guest. */
  removal(host: HostReader, path: string): Promise<string>;
  /**
   * Returns the changes that copy the files in `staging` to the guest and then remove that directory.
   * @param requests - the result of `buildDebugfsRemovalRequests`
   */
  copy(host: HostReader, staging: string, requests: readonly string[]): Promise<readonly Change[]>;
  /** Returns the change that finishes an interrupted `copy`, if there is one. Until then, the disk is unreadable. */
  planUnfinishedCopy?(host: HostReader, staging: string): Promise<Change | undefined>;
  /** Returns the change that replays the journal, if the guest lost power. Until then, reads may return old data. */
  planJournalReplay?(host: HostReader, staging: string): Promise<Change | undefined>;
}

/**
 * Provides access to a VM's disk image without mounting it.
 * @param original - the image that `image` was cloned from
 */
export function createImageGuestDisk(guest: string, image: string, original: string): OfflineGuestDisk {
  const resolveTarget = async (host: HostReader) => `${image}?offset=${await readRootFilesystemOffset(host, image)}`;
  async function runScript(host: Host, staging: string, requests: readonly string[]) {
    const target = await resolveTarget(host);
    const input = requests.map((request) => `${request}\n`).join('');
    const { code, stderr } = await runToExit(host, sh(copyIntoImage, target, staging), { input, timeoutMs: 600_000 });
    const description = [`write ${guest}'s config files to ${image}`];
    const repair = advise(
      'to repair the filesystem, run on the host: ',
      verbatim(`e2fsck -fy ${quoteShellWord(target)}`),
    );
    const hint = code === 4 ? repair : undefined;
    if (code !== 0) throw new CommandFailedError({ host: host.name, argv: description, code, stderr, hint });
  }
  /** The script recovers the disk before it copies the staging directory, which need not exist. */
  const createChange = (message: string, staging: string, requests: readonly string[] = []): Change => ({
    is: 'act',
    message: [message, ...requests].join('; '),
    act: (host) => runScript(host, staging, requests),
  });
  return {
    path: image,
    files: (host) => createImageFileReader(host, image),
    original: (host) => createImageFileReader(host, original),
    removal: async (host, path) => formatImageFileRemoval(await resolveTarget(host), path),
    copy: (_, staging, requests) =>
      Promise.resolve([createChange(`copy these files into ${image} with debugfs`, staging, requests)]),
    async planUnfinishedCopy(host, staging) {
      if (!(await host.stat(`${staging}.unfinished`))) return undefined;
      return createChange(`finish the interrupted copy into ${image}`, staging);
    },
    async planJournalReplay(host, staging) {
      if (!(await hasDirtyJournal(host, image))) return undefined;
      return createChange(`replay the journal in ${image}, then write the files that are out of date`, staging);
    },
  };
}

interface GuestDiskFileOptions extends Pick<GuestFileContext, 'isAdopted'> {
  readonly guest: string;
  readonly disk: OfflineGuestDisk;
  readonly files: readonly GuestFileSpec[];
  /** A private directory on the host where changed files are staged before being copied to the disk. */
  readonly staging: string;
  /** Reads whether it is safe to write to the disk (`HypervisorDriver.isOff`). */
  readonly isOff: (readers: HostReaders) => Promise<boolean>;
}

/**
 * Checks that no parent directory of these files is a symlink, whose target might exist only at runtime.
 * @throws RefusedError if a parent is not a real directory
 */
async function assertNoSymlinkedParents(
  { guest, host, files }: GuestFileContext,
  disk: OfflineGuestDisk,
  desired: readonly GuestFileSpec[],
) {
  const paths = [...new Set(desired.flatMap(({ path }) => listPathPrefixes(getParentDirectory(path))))];
  const stats = await Promise.all(paths.map((path) => files.stat(path)));
  const link = paths.find((_, n) => stats[n] && stats[n].kind !== 'directory');
  if (link === undefined) return;
  const inImage = await disk.original(host).stat(link);
  const hint =
    inImage && inImage.kind !== 'directory'
      ? 'this path is inherited from the base image; edit the base image so that the path is a directory'
      : advise('if the file is safe to delete, run this on the host: ', verbatim(await disk.removal(host, link)));
  throw new RefusedError(`${link} on ${guest}'s disk is not a directory`, hint);
}

/**
 * Writes files to a powered-off guest's disk. See `diffRunningGuestFiles` for running guests.
 * @throws RefusedError during planning if the guest has replaced a directory with a symlink
 */
export function ensureFilesOnGuestDisk(
  title: string,
  { guest, disk, staging, files, isOff, isAdopted }: GuestDiskFileOptions,
): Task {
  /** @param original - the guest's base image, used to detect manual edits */
  async function planChanges(host: HostReader, original?: FileReader): Promise<readonly Change[]> {
    const context = { guest, root: staging, host, original, isAdopted, files: disk.files(host) };
    const [leftoverStaging, unfinishedCopy] = await Promise.all([
      host.stat(staging),
      disk.planUnfinishedCopy?.(host, staging),
    ]);
    const removeLeftover = leftoverStaging ? [command(['rm', '-rf', staging])] : [];
    if (unfinishedCopy) return [...removeLeftover, unfinishedCopy];
    const [changes, requests] = await Promise.all([
      flatMapAsync(files, (file) => planGuestFile(context, file)),
      flatMapAsync(files, (file) => buildDebugfsRemovalRequests(context, file)),
    ]);
    if (changes.length + requests.length === 0 && !leftoverStaging) return [];
    const [etc, copy] = await Promise.all([
      context.files.list('/etc'),
      disk.copy(host, staging, requests),
      assertNoSymlinkedParents(context, disk, files),
    ]);
    // If /etc is missing, an earlier step has yet to install the OS on the disk.
    const expectedRemovals = etc === undefined ? planExpectedRemovals(files) : [];
    const replay = etc && (await disk.planJournalReplay?.(host, staging));
    if (replay) return [...removeLeftover, replay];
    return [
      ...removeLeftover,
      command(['install', '-d', '-m', '0700', staging]),
      ...changes,
      ...copy,
      ...expectedRemovals,
    ];
  }
  // Files on a disk that has not been adopted yet do not count as edited, because adoption backs them up.
  const predictChanges = ({ host }: HostReaders) => planChanges(host);
  // If the first pass recovers the disk, the second one reads it again and writes the files.
  const waitPolicy = { timeoutMs: 0, maxRetries: 1 };
  return task({ title, predictChanges, waitPolicy }, async (readers) =>
    (await isOff(readers)) ? planChanges(readers.host, disk.original(readers.host)) : [],
  );
}

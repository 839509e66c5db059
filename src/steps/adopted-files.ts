import { flatMapAsync } from '../util/async-arrays.ts';
import { command, placeholderChange, file, noticeChange, decodeText, wait } from '../model/change.ts';
import type { FileReader } from '../model/host.ts';
import { describeRemovedLines } from '../util/removed-lines.ts';
import type { HostReaders, Task } from '../model/step.ts';
import { adoptionBackupDirectory, getAdoptionBackupPath, hasAdoptionBackup } from './adoption-backups.ts';
import type { OfflineGuestDisk } from './guest-disk.ts';
import { type GuestFileSpec, type GuestFileContext, planGuestFile } from './guest-files.ts';
import { task } from './task.ts';

/** A file that a later step edits in the running guest. */
export interface DeferredFileEdit {
  readonly path: string;
  /** Returns the file's new contents. */
  readonly edit: (current: string) => string;
}

interface GuestToAdopt {
  readonly guest: string;
  readonly disk: OfflineGuestDisk;
  /** The files that lab will write or remove while the guest is off. */
  readonly files: readonly GuestFileSpec[];
  readonly edits: readonly DeferredFileEdit[];
  /** A private directory on the host where backups are staged before being written to the disk. */
  readonly staging: string;
  /** Reads whether the disk exists and is not yet managed by this lab. */
  readonly isUnmanaged: (readers: HostReaders) => Promise<boolean>;
  /** Reads whether it is safe to write to the disk (`HypervisorDriver.isOff`). */
  readonly isOff: (readers: HostReaders) => Promise<boolean>;
}

/** A user's file that adoption will modify. */
interface FileDifference {
  readonly path: string;
  /** The new contents. Empty if nothing is kept, and undefined if the file may be secret. */
  readonly after: string | undefined;
  /** Requires approval even if lines are only added, because they affect how the existing lines behave. */
  readonly isEdit?: true;
}

type AdoptionContext = Required<Omit<GuestFileContext, 'isAdopted'>>;

/** Creates a description-only change that adds an entry to the approval prompt. */
const describeDestructive = (description: string, destroys: string | undefined) => ({
  ...placeholderChange(description),
  destroys,
});

/**
 * Inspects the disk of a manually created guest. Each file that will be modified is reported as a destructive
 * change and backed up on the guest. A running guest's disk may be inconsistent, so it is read again once the guest
 * is off.
 */
export function ensureAdoptedFilesBackedUp(title: string, adopted: GuestToAdopt): Task {
  const { guest, disk, staging } = adopted;
  // If the guest lost power, writing the backups replays its filesystem journal, which may change other files.
  const waitPolicy = { timeoutMs: 0, hint: `make sure that no domain is using ${disk.path}, then try again` };
  return task({ title, waitPolicy }, async (readers) => {
    if (!(await adopted.isUnmanaged(readers))) return [];
    const { host } = readers;
    const context = { guest, root: staging, host, files: disk.files(host), original: disk.original(host) };
    const [isOff, replaced, edited, services] = await Promise.all([
      adopted.isOff(readers),
      flatMapAsync(adopted.files, (desired) => diffManagedFile(context, desired)),
      flatMapAsync(adopted.edits, (edit) => diffDeferredEdit(context.files, edit)),
      readServicesToDisable(context.files, adopted.files),
    ]);
    const backups = await flatMapAsync([...replaced, ...edited], (difference) => planBackup(context, difference));
    // Either the guest still matches its image or the user approved the changes in an earlier run.
    if (backups.length === 0) return [];
    const bootSetting = `the start-on-boot setting for ${services.join(', ')} on ${guest}`;
    const serviceChanges =
      services.length > 0 ? [describeDestructive(`disable ${services.join(', ')} in a later step`, bootSetting)] : [];
    if (!isOff) {
      const destructiveChanges = backups.map(({ path, write }) =>
        describeDestructive(`back up ${path}`, write.destroys),
      );
      return [
        ...destructiveChanges,
        ...serviceChanges,
        wait(`${disk.path} is in use`, `wait until no domain is using ${disk.path}`),
      ];
    }
    const paths = backups.map(({ path }) => `\n  ${path}`).join('');
    return [
      command(['rm', '-rf', staging]),
      command(['install', '-d', '-m', '0700', staging]),
      ...backups.map(({ write }) => write),
      ...(await disk.copy(host, staging, [])),
      noticeChange(
        `adopting ${guest} will modify these files (originals ` +
          `are kept in ${guest}:${adoptionBackupDirectory}):${paths}`,
      ),
      ...serviceChanges,
    ];
  });
}

/** Returns how a managed file will change, or an empty list if it matches the image or the desired contents. */
async function diffManagedFile(context: AdoptionContext, desired: GuestFileSpec): Promise<readonly FileDifference[]> {
  const { path } = desired;
  const [stat, current, inImage, onHost] = await Promise.all([
    context.files.stat(path),
    context.files.digest(path),
    context.original.digest(path),
    'from' in desired ? context.host.digest(desired.from) : undefined,
  ]);
  if (stat?.kind !== 'file' || current === inImage || current === onHost) return [];
  const isPublic = 'from' in desired ? desired.isPublic === true : (stat.mode & 0o004) !== 0;
  if (!isPublic) return [{ path, after: undefined }];
  if ('absent' in desired) return [{ path, after: '' }];
  const changes = await planGuestFile(context, desired);
  const write = changes.findLast((change) => change.is === 'file');
  return changes.length === 0 ? [] : [{ path, after: decodeText(write?.after) ?? '' }];
}

async function diffDeferredEdit(
  files: FileReader,
  { path, edit }: DeferredFileEdit,
): Promise<readonly FileDifference[]> {
  const current = decodeText(await files.readFile(path));
  if (current === undefined) return [];
  const after = edit(current);
  return after === current ? [] : [{ path, after, isEdit: true }];
}

/** Plans the destructive change that stages a file's backup under `root`, unless the guest already has one. */
async function planBackup({ guest, files, root }: AdoptionContext, { path, after, isEdit }: FileDifference) {
  const [hasBackup, bytes, digest] = await Promise.all([
    hasAdoptionBackup(files, path),
    files.readFile(path),
    files.digest(path),
  ]);
  if (hasBackup || bytes === undefined || digest === undefined) return [];
  // Omit the digest, so that the approved text still matches if a comment changes before the guest powers off.
  const name = `${guest}:${path} (backup in ${adoptionBackupDirectory})`;
  const appendDescription = isEdit && `the current version of ${name}, to which lines will be added`;
  const destroys =
    after === undefined ? name : (describeRemovedLines(name, decodeText(bytes), after) ?? appendDescription);
  const write = { ...file(root + getAdoptionBackupPath(path, digest), 0o600, bytes), secret: true as const, destroys };
  return [{ path, write }];
}

/** Reads the services that currently start at boot and will be disabled. */
async function readServicesToDisable(files: FileReader, desired: readonly GuestFileSpec[]): Promise<readonly string[]> {
  const services = await flatMapAsync(desired, async (runlevel) => {
    if (!('absent' in runlevel) || runlevel.absent === true) return [];
    const started = ((await files.list(runlevel.path)) ?? []).filter((link) => /^S\d\d/.test(link));
    return runlevel.absent.filter((service) => started.some((link) => link.slice(3) === service));
  });
  return [...new Set(services)];
}

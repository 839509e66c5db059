import { hash } from 'node:crypto';
import { dirname, join } from 'node:path/posix';
import { GUEST_STATE_DIRECTORY } from '../../config/mounts.ts';
import { type Change, command, placeholderChange, file, decodeText } from '../../model/change.ts';
import { RefusedError } from '../../model/errors.ts';
import type { HostName, HostReader } from '../../model/host.ts';
import { assertSucceeded } from '../../util/run-or-throw.ts';
import { sh } from '../../model/sh.ts';
import type { Task } from '../../model/step.ts';
import { formatTruncatedList } from '../../util/text.ts';
import { task } from '../task.ts';
import { splitIntoArgBatches, isSameEntry, readGuestTree } from '../trees/read-tree.ts';
import { planTreeUpload } from '../trees/send-tree.ts';
import { assertNoUnsafeLinks } from '../unsafe-links.ts';
import { readDeviceAndInode } from './identity.ts';
import type { Mount } from '../../config/guest-content.ts';
import removeCopy from './remove-copy.sh';

/*
 * If a guest cannot access a local directory directly, the directory is copied to a managed location on the guest
 * and bind-mounted read-only. Deletions are thus confined to the managed location, and any files under the mount
 * point reappear on unmount.
 */

const copiesDirectory = `${GUEST_STATE_DIRECTORY}/mounts`;
const fstab = '/etc/fstab';

const getCopyPath = (to: string) => `${copiesDirectory}/${hash('sha256', to).slice(0, 12)}`;

/** With `nofail` alone, services would start before the mount (systemd.mount(5)). */
const fstabLine = (to: string) => `${getCopyPath(to)} ${to} none bind,ro,nofail,x-systemd.before=local-fs.target 0 0\n`;

const describeTransfer = ({ from, to }: Mount) => `from ${from.path} to ${to}`;

/**
 * Syncs the copied directories to a guest and mounts them.
 * @throws InvalidInputError if a local directory cannot be read
 */
export function ensureMountsCopied(on: HostName, mounts: readonly Mount[]): Task {
  const expectedChanges = mounts.flatMap((mount) => [
    ...planTreeUpload(mount.from, mount.from.entries(), getCopyPath(mount.to), describeTransfer(mount)),
    placeholderChange(`mount the copy read-only at ${mount.to} and add it to ${fstab}`),
  ]);
  // Do not recheck after applying, because a directory that contains an active log would never converge.
  const work = {
    title: `Copy the mounted directories to ${on}`,
    expectedChanges,
    once: true,
    purpose: 'copies',
  } as const;
  return task(work, async ({ host: guest }) => {
    const [before, copied, mounted] = await Promise.all([
      guest.readFile(fstab),
      Promise.all(mounts.map((mount) => planSync(guest, mount))),
      Promise.all(mounts.map(({ to }) => planBindMount(guest, to))),
    ]);
    const text = decodeText(before) ?? '';
    const lines = mounts.map(({ to }) => fstabLine(to)).filter((line) => !text.includes(line));
    const added = file(fstab, 0o644, text.replace(/(?<=[^\n])$/, '\n') + lines.join(''), before);
    return [...copied.flat(), ...(lines.length > 0 ? [added] : []), ...mounted.flat()];
  });
}

async function planBindMount(guest: HostReader, to: string): Promise<readonly Change[]> {
  const [mountedId, copy] = await Promise.all([
    readDeviceAndInode(guest, to),
    readDeviceAndInode(guest, getCopyPath(to)),
  ]);
  if (copy !== undefined && mountedId === copy) return [];
  await assertNoUnsafeLinks(guest, [to]);
  return [command(['mkdir', '-p', to]), command(['mount', '-o', 'bind,ro', getCopyPath(to), to])];
}

async function planSync(guest: HostReader, mount: Mount): Promise<readonly Change[]> {
  const copy = getCopyPath(mount.to);
  const desired = new Map(mount.from.entries().map((entry) => [entry.name, entry]));
  const names = await readRelativePaths(guest, copy);
  const found = await readGuestTree(
    guest,
    copy,
    names.filter((name) => desired.has(name)),
  );
  const stale = new Set(
    names.filter((name) => !desired.has(name) || desired.get(name)?.kind !== found.get(name)?.kind),
  );
  const removed = [...stale].filter((name) => !stale.has(dirname(name)));
  const removals = splitIntoArgBatches(removed.map((name) => join(copy, name))).map((paths) => {
    const why =
      `remove stale files from ${mount.to}: ` + formatTruncatedList(paths.map((path) => path.slice(copy.length + 1)));
    return command(['rm', '-rf', '--one-file-system', '--', ...paths], { why });
  });
  const changed = [...desired.values()].filter((entry) => !isSameEntry(entry, found.get(entry.name)));
  return [...removals, ...planTreeUpload(mount.from, changed, copy, describeTransfer(mount))];
}

/**
 * Lists a directory recursively as relative paths, including `.`. Returns an empty list if it does not exist.
 * @throws RefusedError if find(1) is not installed
 */
async function readRelativePaths(guest: HostReader, directory: string): Promise<readonly string[]> {
  const [stat, find] = await Promise.all([guest.stat(directory), guest.read(['find', directory, '-print0'])]);
  if (find.code === 127)
    throw new RefusedError(`find(1) is not installed on ${guest.name}`, 'add findutils to the guest image');
  if (!stat) return [];
  const { stdout } = assertSucceeded(guest.name, find);
  const paths = stdout.split('\0').slice(0, -1);
  return paths.map((path) => path.slice(directory.length + 1) || '.');
}

/** Returns the changes that remove a guest's copies of mounts that are no longer in lab.yaml. */
export async function planStaleMountRemoval(guest: HostReader, mounts: readonly Mount[]): Promise<readonly Change[]> {
  const before = await guest.readFile(fstab);
  const lines = (decodeText(before) ?? '').split(/(?<=\n)/);
  const getMountPoint = (line: string) => line.split(' ')[1] ?? '';
  const staleLines = lines.filter(
    (line) => line === fstabLine(getMountPoint(line)) && !mounts.some(({ to }) => to === getMountPoint(line)),
  );
  if (staleLines.length === 0) return [];
  const unmountCommand = (to: string) =>
    command(sh(removeCopy, getCopyPath(to), to), { why: `unmount ${to} and remove the copied files` });
  const remaining = lines.filter((line) => !staleLines.includes(line)).join('');
  return [...staleLines.map(getMountPoint).map(unmountCommand), file(fstab, 0o644, remaining, before)];
}

import type { SharedStorage } from '../../../config/lab.ts';
import { command, type CommandChange, placeholderChange, file, decodeText } from '../../../model/change.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostName, HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import { hasAdoptionBackup } from '../../../steps/adoption-backups.ts';
import type { DeferredFileEdit } from '../../../steps/adopted-files.ts';
import { task } from '../../../steps/task.ts';
import { advise, labSsh } from '../../../model/hint.ts';

const fstab = '/etc/fstab';
/** The gfs2 init script creates this file after mounting, and only unmounts at shutdown if it exists. */
const lockFile = '/var/lock/subsys/gfs2';

/**
 * Creates the mount point and its /etc/fstab entry. The entry omits `_netdev`, which would make netfs try to mount
 * the disk at every boot, when cman is not running.
 */
export function ensureGfs2FstabEntry(on: HostName, storage: SharedStorage): Task {
  const device = `/dev/${storage.disk.device}`;
  const { directory } = storage;
  const title = `Add ${device} (${directory}) to ${fstab} on ${on}`;
  const mkdir = command(['mkdir', '-p', directory]);
  const line = `${device} ${directory} gfs2 defaults,noatime,nodiratime 0 0`;
  const expectedChanges = [mkdir, placeholderChange(`ensure ${fstab} contains: ${line}`)];
  return task({ title, expectedChanges }, async ({ host }) => {
    const [bytes, stat, isAdopted] = await Promise.all([
      host.readFile(fstab),
      host.stat(directory),
      hasAdoptionBackup(host, fstab),
    ]);
    const found = decodeText(bytes) ?? '';
    const kept = isAdopted ? buildFstabEdit(storage).edit(found) : found;
    const existing = parseMountTable(kept).find(([, mountPoint]) => mountPoint === directory);
    if (existing && !isSharedDiskEntry(existing, storage))
      throw new RefusedError(
        `${fstab} on ${on} has a conflicting entry for ${directory}: ${existing.join(' ')}`,
        `remove the entry or change storage.directory in lab.yaml; the required entry is: ${device} ${directory} gfs2`,
      );
    // The regular expression adds a trailing newline if there is none.
    const text = existing ? kept : `${kept.replace(/(?<=[^\n])$/, '\n')}${line}\n`;
    const directoryChanges = stat?.kind === 'directory' ? [] : [mkdir];
    return text === found ? directoryChanges : [...directoryChanges, file(fstab, 0o644, text, bytes)];
  });
}

/** Whether this fstab entry makes the gfs2 init script mount the shared disk on its directory. */
const isSharedDiskEntry = (
  [source, mountPoint, type, options = '']: readonly string[],
  { disk, directory }: SharedStorage,
) => source === `/dev/${disk.device}` && mountPoint === directory && type === 'gfs2' && !options.includes('noauto');

/** Returns an edit that comments out an adopted guest's other entries for the shared disk or its mount point. */
export function buildFstabEdit(storage: SharedStorage): DeferredFileEdit {
  const isConflicting = (fields: readonly string[]) =>
    (fields[0] === `/dev/${storage.disk.device}` || fields[1] === storage.directory) &&
    !isSharedDiskEntry(fields, storage);
  const edit = (found: string) =>
    found.replace(/^.+/gm, (line) => (parseMountTable(line).some(isConflicting) ? `# ${line}` : line));
  return { path: fstab, edit };
}

/** Mounts the shared disk. Checks /proc/mounts, because the init script exits with 0 even if the mount fails. */
export function ensureGfs2Mounted(on: HostName, { directory, disk }: SharedStorage, call: CommandChange): Task {
  const device = `/dev/${disk.device}`;
  const start = { ...call, timeoutMs: 120_000 };
  const waitPolicy: Task['waitPolicy'] = {
    timeoutMs: 5000,
    hint: advise('to see the mount error, run: ', labSsh(on, 'mount', '-a', '-t', 'gfs2')),
    diagnose: async ({ host }) => (await host.read(['tail', '-n', '5', '/var/log/messages'])).stdout.split('\n'),
  };
  const step = { title: `Mount ${directory} on ${on}`, expectedChanges: [start], waitPolicy };
  return task(step, async ({ host }) => {
    const [lines, lock] = await Promise.all([readMountTable(host), host.stat(lockFile)]);
    const mount = lines.findLast(([, mountPoint]) => mountPoint === directory);
    if (mount && (mount[0] !== device || mount[2] !== 'gfs2')) {
      const message = `mount point ${directory} on ${on} is already in use by ${mount[0] ?? 'another filesystem'}`;
      throw new RefusedError(message, advise('to unmount it, run: ', labSsh(on, 'umount', directory)));
    }
    return mount && lock ? [] : [start];
  });
}

/**
 * Unmounts the shared disk. Must run before cman stops, because cman will not leave the cluster while a GFS2
 * filesystem is mounted.
 */
export function ensureGfs2Unmounted(on: HostName, unmount: CommandChange): Task {
  const title = `Unmount the shared disk on ${on}`;
  const waitPolicy = {
    timeoutMs: 5000,
    hint: advise('to see what is using the disk, run: ', labSsh(on, 'lsof /dev/xvd?')),
  };
  return task({ title, waitPolicy }, async ({ host }) => {
    const isMounted = (await readMountTable(host)).some(([, , type]) => type === 'gfs2');
    return isMounted ? [{ ...unmount, timeoutMs: 300_000 }] : [];
  });
}

const readMountTable = async (host: HostReader) =>
  parseMountTable(decodeText(await host.readFile('/proc/mounts')) ?? '');

/**
 * Splits each line of fstab(5) or /proc/mounts into device, mount point, type, options and two numbers. Comments
 * are skipped.
 */
function parseMountTable(text: string): readonly (readonly string[])[] {
  const lines = text.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#')).map((line) => line.split(/\s+/));
}

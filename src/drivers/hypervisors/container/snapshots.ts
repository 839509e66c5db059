import { basename } from 'node:path/posix';
import { assertNoUnfinishedRestore, getRestoreMarkerPath } from '../../../facts/unfinished-restore.ts';
import { assertNoUnfinishedSave, getSaveMarkerPath, readUnfinishedSave } from '../../../facts/unfinished-save.ts';
import type { Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { type Change, command } from '../../../model/change.ts';
import type { CommandResult, HostReader } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { type SnapshotDriver, snapshotGracePeriodMs } from '../../../model/snapshots.ts';
import { getParentDirectory } from '../../../steps/ownership.ts';
import { createSnapshotMismatchError } from '../../../steps/snapshot-layout.ts';
import { task } from '../../../steps/task.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { createKvmSnapshotter } from '../kvm/snapshots.ts';
import { isContainerFrozen } from './boot-report.ts';
import { containerSlicePath, getContainerUnitName, sharedDirectoryName } from './programs.ts';
import restoreScript from './restore.sh';
import saveScript from './save.sh';
import { advise, labCommand } from '../../../model/hint.ts';

/*
 * A snapshot is a host directory with one archive per guest and one for the shared directory. Memory is not saved,
 * so the guests boot after a restore.
 */

/** Returns a hint if the disk is full. "Wrote only" is how tar(1) reports a partial write. */
const explain = ({ stderr }: CommandResult) =>
  /No space left on device|Disk quota exceeded|Wrote only/.test(stderr)
    ? advise('free up disk space, or delete a snapshot: ', labCommand('snapshot', 'delete', 'NAME'))
    : undefined;

/** Returns the changes that thaw the guests and remove any incomplete snapshot, if a save is unfinished. */
async function planSaveCleanup(host: HostReader, lab: Lab): Promise<readonly Change[]> {
  if ((await readUnfinishedSave(host, lab)) === undefined) return [];
  const frozen = await filterAsync([...lab.guests, ...lab.leaving], ({ name }) => isContainerFrozen(host, name));
  const units = frozen.map(({ name }) => getContainerUnitName(name));
  return [
    command(['rm', '-rf', `${getHostPaths(lab).snapshots}/.new`]),
    ...(units.length > 0 ? [command(['systemctl', 'thaw', ...units])] : []),
    command(['rm', '-f', getSaveMarkerPath(lab)]),
  ];
}

/** @throws RefusedError unless a snapshot's directory has an archive for each name, and no others */
async function assertSameArchives(host: HostReader, directory: string, names: readonly string[]): Promise<void> {
  const saved = ((await host.list(directory)) ?? []).flatMap((file) => /^(.+)\.tar$/.exec(file)?.[1] ?? []);
  const toKey = (name: string) => (name === sharedDirectoryName ? 'storage' : `guests.${name}`);
  const edits = [
    ...saved.filter((name) => !names.includes(name)).map((name) => `add ${toKey(name)}`),
    ...names.filter((name) => !saved.includes(name)).map((name) => `remove ${toKey(name)}`),
  ];
  if (edits.length > 0) throw createSnapshotMismatchError(basename(directory), edits);
}

export function createContainerSnapshotter(lab: Lab): SnapshotDriver {
  const { snapshots } = getHostPaths(lab);
  const files = getParentDirectory(lab.image.path);
  const names = [
    ...lab.guests.map(({ name }) => name),
    ...(lab.sharedDirectory === undefined ? [] : [sharedDirectoryName]),
  ];
  const provides = lab.guests.map((guest) => guest.name);
  return {
    ...createKvmSnapshotter(lab),
    boots: true,
    save: (name) =>
      task({ title: `Save snapshot ${name}`, provides }, async ({ host }) => {
        if (await host.stat(`${snapshots}/${name}`)) return [];
        await Promise.all([assertNoUnfinishedRestore(host, lab), assertNoUnfinishedSave(host, lab)]);
        const argv = sh(saveScript, snapshots, name, files, containerSlicePath, ...names);
        return [
          command(argv, { why: `copy files from ${names.join(', ')}`, gracePeriodMs: snapshotGracePeriodMs, explain }),
        ];
      }),
    resume: () => task({ title: 'Resume the guests', provides }, ({ host }) => planSaveCleanup(host, lab)),
    restore: (name) =>
      task({ title: `Restore snapshot ${name}`, provides, once: true }, async ({ host }) => {
        await assertSameArchives(host, `${snapshots}/${name}`, names);
        const argv = sh(restoreScript, `${snapshots}/${name}`, getRestoreMarkerPath(lab), files, ...names);
        const destroys = `all changes to the guests since snapshot ${name}`;
        return [
          ...(await planSaveCleanup(host, lab)),
          command(argv, {
            why: `power off the guests, restore them from snapshot ${name} and restart them`,
            destroys,
            gracePeriodMs: snapshotGracePeriodMs,
            explain,
          }),
        ];
      }),
  };
}

import { getRestoreMarkerPath } from '../../../facts/unfinished-restore.ts';
import type { Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { type CommandChange, command } from '../../../model/change.ts';
import { toInlineScript, sh } from '../../../model/sh.ts';
import { getParentDirectory } from '../../../steps/ownership.ts';
import checkSpace from './check-space.pl';
import overwriteDiskScript from './overwrite-disk.pl';
import restoreScript from './restore.sh';
import { snapshotGracePeriodMs } from '../../../model/snapshots.ts';
import { advise, labUp, type Hint } from '../../../model/hint.ts';

/*
 * A restore copies the saved disks over the current ones. The snapshot stays intact, so an interrupted restore can
 * be retried. A marker file on the host (facts/unfinished-restore.ts) exists from before the first write until
 * every guest's memory has been restored.
 */

/** The hint to show when restore.sh fails. */
const hintsByExitCode: Readonly<Record<number, Hint>> = {
  1: advise('the disks are unchanged; to start any stopped guests, run: ', labUp),
  2: advise('free up space if the disk is full; to finish the restore, run: ', labUp),
  3: advise("the disks were restored, but a guest's memory was not; to boot that guest from disk, run: ", labUp),
};

/**
 * Returns the command that restores all guests from a snapshot.
 * @param name - the snapshot's name
 * @param now - the guests that are running
 * @param then - the guests that were running when the snapshot was saved
 * @param disks - the disks' filenames
 */
export function restoreSnapshotCommand(
  lab: Lab,
  name: string,
  { now, then, disks }: Readonly<Record<'now' | 'then' | 'disks', readonly string[]>>,
): CommandChange {
  const from = `${getHostPaths(lab).snapshots}/${name}`;
  const to = getParentDirectory(lab.image.path);
  const programs = [checkSpace, overwriteDiskScript].map(toInlineScript);
  const args = [...programs, getRestoreMarkerPath(lab), from, to, now.join(' '), then.join(' '), ...disks];
  return command(sh(restoreScript, ...args), {
    timeoutMs: diskCopyTimeoutMs,
    gracePeriodMs: snapshotGracePeriodMs,
    why: `copy ${disks.join(', ')} from ${from}, then run virsh restore for ${then.join(', ')}`,
    destroys: `all changes to the guests since snapshot ${name}`,
    explain: ({ code }) => hintsByExitCode[code],
  });
}

/** Copying large disks takes a long time. */
export const diskCopyTimeoutMs = 3_600_000;

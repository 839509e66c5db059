import type { Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { readUnfinishedSave } from '../../../facts/unfinished-save.ts';
import { type CommandChange, command } from '../../../model/change.ts';
import { sh } from '../../../model/sh.ts';
import { type SnapshotDriver, snapshotGracePeriodMs } from '../../../model/snapshots.ts';
import type { Task } from '../../../model/step.ts';
import { task } from '../../../steps/task.ts';
import abandonScript from './abandon-save.sh';
import { diskCopyTimeoutMs } from './restore.ts';
import resumeScript from './resume-guests.sh';
import saveScript from './save.sh';
import { advise, labCommand, labUp, type Hint } from '../../../model/hint.ts';

/*
 * `virsh save` ends a guest's QEMU process, and `virsh restore` starts a new one, which can fail. A marker file on
 * the host (facts/unfinished-save.ts) lets a later run resume the guests.
 */

const suspendedHint = advise(
  'the guests are still suspended; to resume them (falling back to a cold boot), run: ',
  labUp,
);

const listGuestNames = (lab: Lab) => [...lab.guests, ...lab.leaving].map(({ name }) => name);

/**
 * Returns the command that saves a snapshot and resumes the guests.
 * @param guests - the running guests
 * @param disks - the disks' paths
 */
export function saveSnapshotCommand(
  lab: Lab,
  name: string,
  guests: readonly string[],
  disks: readonly string[],
): CommandChange {
  const hintsByExitCode: Readonly<Record<number, Hint>> = {
    2: advise(`snapshot ${name} was not saved, and `, suspendedHint),
    3: advise(`snapshot ${name} is complete, but `, suspendedHint),
  };
  return command(sh(saveScript, getHostPaths(lab).snapshots, name, guests.join(' '), ...disks), {
    timeoutMs: diskCopyTimeoutMs,
    gracePeriodMs: snapshotGracePeriodMs,
    why: `virsh save ${guests.join(', ')}; copy ${disks.join(', ')}`,
    explain: ({ code }) => hintsByExitCode[code],
  });
}

/** Returns the command that ends an unfinished save without restoring the guests' memory. */
export const abandonSaveCommand = (lab: Lab, name: string): CommandChange =>
  command(sh(abandonScript, getHostPaths(lab).snapshots, name, listGuestNames(lab).join(' ')), {
    why: `end the interrupted save of snapshot ${name} without restoring the guests' memory`,
  });

/** Implements `SnapshotDriver.resume` for VMs. */
export function ensureSavedGuestsResumed(
  lab: Lab,
  disks: readonly string[],
  ...[name, options]: Parameters<SnapshotDriver['resume']>
): Task {
  const guests = listGuestNames(lab);
  const lastResort = {
    ...abandonSaveCommand(lab, name),
    notice: `the memory saved for snapshot ${name} could not be restored, so the affected guests will boot from disk`,
  };
  const hint = advise('to diagnose the problem, run: ', labCommand('doctor'));
  const waitPolicy = options?.mayDiscardMemory ? { timeoutMs: 0, hint, lastResort } : undefined;
  return task({ title: 'Resume the guests', provides: guests, waitPolicy }, async ({ host }) => {
    if ((await readUnfinishedSave(host, lab)) !== name) return [];
    const argv = sh(resumeScript, getHostPaths(lab).snapshots, name, guests.join(' '), ...disks);
    const why = `run virsh restore and virsh resume for the guests suspended for snapshot ${name}`;
    return [
      command(argv, {
        timeoutMs: diskCopyTimeoutMs,
        gracePeriodMs: snapshotGracePeriodMs,
        why,
        explain: () => suspendedHint,
      }),
    ];
  });
}

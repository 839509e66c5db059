import { getHostPaths } from '../../config/paths.ts';
import { decodeText } from '../../model/change.ts';
import { readIfReachable, RefusedError } from '../../model/errors.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { listLockKeys, readLockHolders } from '../../labs/lab-lock.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand, joinHints } from '../../model/hint.ts';

/*
 * An experiment that saves the user's state in a snapshot records on the host that it owes a restore. If the record
 * outlives the experiment's hold on the lock, the experiment has been killed, or its restore has failed.
 */

/** A restore that an experiment has not carried out. */
export interface OutstandingRestore {
  /** The snapshot with the lab's state from before the experiment. */
  readonly snapshot: string;
  /** The experiment, such as `lab check`. */
  readonly command: string;
}

/** A lab still has the changes of an experiment that should have restored it. */
export class OutstandingRestoreError extends RefusedError {}

/** The record is kept next to the snapshots, on a host that they do not cover. */
function locateRecord({ lab, place, hosts }: LabContext) {
  const target = place.getSnapshotTarget(lab);
  const { state, snapshots } = getHostPaths(target);
  return { host: hosts.host(target.firstHost.name), path: `${state}/restore-due`, snapshots };
}

/** Reads the record, which has three lines. Returns undefined if there is none, or if the host is not running. */
async function readRecord(context: LabContext) {
  const { host, path } = locateRecord(context);
  const text = decodeText(await readIfReachable(() => host.readFile(path)));
  const [snapshot, command = 'a test', lockKey = ''] = text?.split('\n') ?? [];
  return snapshot ? { snapshot, command, lockKey } : undefined;
}

/** Like `readRecord`, but ignores the record of a snapshot that was never completed. */
async function readValidRecord(context: LabContext) {
  const { host, snapshots } = locateRecord(context);
  const record = await readRecord(context);
  return record && (await host.stat(`${snapshots}/${record.snapshot}`)) ? record : undefined;
}

/** Whether an experiment owes a restore, be it still running or not. */
export const isRestoreDue = async (context: LabContext): Promise<boolean> =>
  (await readValidRecord(context)) !== undefined;

/** Returns the restore that an experiment owed when it ended, if any. A lab whose host is not running has none. */
export async function readOutstandingRestore(context: LabContext): Promise<OutstandingRestore | undefined> {
  const record = await readValidRecord(context);
  if (!record || listLockKeys(context.session).includes(record.lockKey)) return undefined;
  if ((await readLockHolders(context)).some(({ admits }) => admits.includes(record.lockKey))) return undefined;
  // The experiment may have finished between the two reads.
  const { snapshot, command } = record;
  return (await readValidRecord(context))?.snapshot === snapshot ? { snapshot, command } : undefined;
}

/** Describes an outstanding restore, and both ways to settle it. */
export function describeOutstandingRestore({ snapshot, command }: OutstandingRestore) {
  const format = (verb: string) => labCommand('snapshot', verb, snapshot);
  return {
    message: `a restore is outstanding: ${command} ended without undoing its changes to the guests`,
    hint: joinHints(
      [
        advise('to return to the state from before it, run: ', format('restore')),
        advise('to keep the current state instead, run: ', format('delete')),
      ],
      '\n  ',
    ),
  };
}

/** Returns the error that reports an outstanding restore, or undefined if there is none. */
export async function findOutstandingRestoreError(context: LabContext): Promise<OutstandingRestoreError | undefined> {
  const outstanding = await readOutstandingRestore(context);
  if (!outstanding) return undefined;
  const { message, hint } = describeOutstandingRestore(outstanding);
  return new OutstandingRestoreError(message, hint);
}

/**
 * Records that the session's experiment owes a restore. Call this before saving the snapshot, so that a complete
 * snapshot always has its record. An enclosing experiment's record is kept, since its restore undoes this one too.
 * @throws OutstandingRestoreError if an earlier experiment still owes one
 */
export async function recordRestoreDue(context: LabContext, { snapshot, command }: OutstandingRestore): Promise<void> {
  const outstanding = await findOutstandingRestoreError(context);
  if (outstanding) throw outstanding;
  if (await isRestoreDue(context)) return;
  const { host, path } = locateRecord(context);
  const lines = [snapshot, command, listLockKeys(context.session).at(-1)];
  await host.writeFile(path, Buffer.from(`${lines.join('\n')}\n`), 0o600);
}

/** Removes the record of a restore that is due, if it is about this snapshot. */
export async function clearRestoreDue(context: LabContext, snapshot: string): Promise<void> {
  const { host, path } = locateRecord(context);
  if ((await readRecord(context))?.snapshot === snapshot) await runOrThrow(host, ['rm', '-f', path]);
}

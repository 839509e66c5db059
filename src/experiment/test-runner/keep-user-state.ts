import { stopLab } from '../../api/down.ts';
import { canSnapshot, readInterruptedRestore, restartCluster, restoreWithoutPrompt } from '../../api/snapshot.ts';
import { readLabStatus } from '../../api/status.ts';
import { provisionLab } from '../../api/up.ts';
import { withLabContext } from '../../labs/open.ts';
import { isLabMissing } from '../../labs/lab-not-found.ts';
import { findOutstandingRestoreError, isRestoreDue } from '../../api/preflight/outstanding-restore.ts';
import { awaitWithProgress, emitNotice, type Session, toQuietSession } from '../../labs/session.ts';
import { ClusterStartError, isExpectedFailure, LabError, readIfReachable, RunFailedError } from '../../model/errors.ts';
import { SavedState, throwUnhealthyAfterRestore, toCleanupContext } from '../run/saved-state.ts';
import { createSnapshotNameReader, readTestSnapshotNames, rethrowAsStartError } from './resettable-cluster.ts';
import type { LabContext } from '../../labs/context.ts';
import { labUp } from '../../model/hint.ts';

/* Tests reset the guests, so whatever the user has changed in them is saved first. */

export const saveFailureMessage = 'could not save the current state of the guests, so no tests were run';
const applyFailureMessage = 'could not apply lab.yaml to the existing guests, so no tests were run';

/** Whether only the hosts have been built, as by `lab sandbox up`. A stopped host's guests are unknown. */
async function hasNoGuests({ lab, hosts }: LabContext): Promise<boolean> {
  if (lab.existing.length + lab.leaving.length > 0) return false;
  return (await readIfReachable(() => hosts.host(lab.firstHost.name).stat('/'))) !== undefined;
}

/**
 * Gets a lab ready to be saved. As in `lab check`, lab.yaml is applied first, because a snapshot can be restored only
 * on the hosts and disks that it was saved with.
 * @returns false if the guests hold nothing of the user's
 * @throws ClusterStartError
 */
export async function prepareToSave(session: Session, yes: boolean | undefined): Promise<boolean> {
  const found = await withLabContext(session, async (context) => {
    // Without snapshots, the reset itself is refused.
    if (!canSnapshot(context) || (await isLabMissing(context))) return undefined;
    const outstanding = await findOutstandingRestoreError(context);
    if (outstanding) throw new ClusterStartError(outstanding.message, outstanding.advice);
    // An enclosing `lab test` has saved the user's state.
    if (await isRestoreDue(context)) return undefined;
    const testSnapshots = await readTestSnapshotNames(context);
    if (testSnapshots?.length === 0 && (await hasNoGuests(context))) return undefined;
    return { testSnapshots, restoring: await readInterruptedRestore(context) };
  });
  if (!found) return false;
  const isUpToDate = found.testSnapshots?.includes(await createSnapshotNameReader(session)());
  if (!isUpToDate || found.restoring !== undefined)
    await applyLabFile(session, yes).catch(rethrowAsStartError(session, applyFailureMessage));
  return true;
}

/** Runs `lab up`. A failed step is tolerated if the tests can start from an earlier test snapshot instead. */
async function applyLabFile(session: Session, yes: boolean | undefined): Promise<void> {
  const up = () => provisionLab(session, { brief: true, yes, skipsHealthChapter: true });
  try {
    await up();
  } catch (error) {
    if (!(error instanceof RunFailedError)) throw error;
    if (!(await withLabContext(session, readTestSnapshotNames))?.length) throw error;
    if (!error.needsRestart) {
      emitNotice(session, 'lab up failed; trying again after resetting the guests');
      return;
    }
    emitNotice(session, 'a configuration change cannot be applied while the guests are running; restarting the guests');
    await stopLab(session, { yes: true });
    await up();
  }
}

/** The user's state during `lab test`. */
export interface KeptUserState {
  /**
   * Restores the guests, even after Ctrl-C.
   * @returns the error if the guests have not been restored, or a healthy cluster has not recovered
   */
  readonly restore: () => Promise<LabError | undefined>;
  /** Leaves the guests as they are, and the snapshot to the user. */
  readonly leave: () => Promise<undefined>;
}

/**
 * Saves the guests for the duration of `lab test`. The session must hold the lab's lock.
 * @returns undefined if there is nothing to save
 * @throws ClusterStartError
 */
export async function keepUserState(session: Session, yes: boolean | undefined): Promise<KeptUserState | undefined> {
  if (!(await prepareToSave(session, yes))) return undefined;
  const { status } = await readLabStatus(toQuietSession(session));
  const wasHealthy = status.healthy ?? status.guests.every(({ node }) => node === 'none');
  const saving = withLabContext(session, (context) => SavedState.save(context, 'test'));
  const saved = await awaitWithProgress(session, () => 'saving the guests', saving).catch(
    rethrowAsStartError(session, saveFailureMessage),
  );
  const cleanupSession = { ...session, signal: session.broken };
  async function restoreIn(opened: LabContext): Promise<string | undefined> {
    const context = toCleanupContext(opened);
    // Resources that were not running before may never start.
    const start = () =>
      restartCluster(context, { command: labUp, yes: true }, wasHealthy).catch(throwUnhealthyAfterRestore);
    return saved.removeAfter(context, restoreWithoutPrompt(context, saved.name, {}, start), wasHealthy);
  }
  return {
    async restore() {
      const restoring = withLabContext(cleanupSession, restoreIn).catch((error: unknown) => {
        if (!isExpectedFailure(error)) throw error;
        return saved.describeFailedRestore(error);
      });
      const problem = await awaitWithProgress(session, () => 'restoring the guests', restoring);
      return problem === undefined ? undefined : new LabError(`while restoring the guests after the tests: ${problem}`);
    },
    leave: () => withLabContext(cleanupSession, (context) => saved.leave(context)).then(() => undefined),
  };
}

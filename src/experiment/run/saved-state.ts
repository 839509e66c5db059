import { deleteSnapshot, hasSnapshot, listSnapshots, saveSnapshot } from '../../api/snapshot.ts';
import { clearRestoreDue, recordRestoreDue } from '../../api/preflight/outstanding-restore.ts';
import { emitNotice, type Session, formatSessionHint } from '../../labs/session.ts';
import { InterruptedError, isExpectedFailure, LabError } from '../../model/errors.ts';
import { type LabContext, toQuietContext } from '../../labs/context.ts';
import { advise, labCommand, labUp, joinHints } from '../../model/hint.ts';

/** The guests' files were restored, but the cluster did not become healthy. */
export class UnhealthyAfterRestoreError extends LabError {}

/** Wraps the failure of a restored cluster to start. Other errors, such as Ctrl-C, are thrown unchanged. */
export function throwUnhealthyAfterRestore(error: unknown): never {
  if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
  throw new UnhealthyAfterRestoreError(error.message, error.advice);
}

/** The experiments that save the user's state, by the prefix of their snapshots. */
const commands = { check: 'lab check', test: 'lab test', random: 'lab fault random' } as const;
export type SavedStatePurpose = keyof typeof commands;

const describeLeftoverSnapshot = (name: string) =>
  joinHints(
    [
      `an earlier run left behind snapshot "${name}", which contains the lab's state from before that run`,
      advise('  to restore it, run: ', labCommand('snapshot', 'restore', name)),
      advise('  to delete it, run: ', labCommand('snapshot', 'delete', name)),
    ],
    '\n',
  );

export function notifyHowToRestore(session: Session, snapshot: string): void {
  const command = labCommand('snapshot', 'restore', snapshot);
  emitNotice(session, advise('to return the guests to their state from before the tests, run: ', command));
}

/** Returns a quiet context for cleanup, which goes on until a forced stop. */
export const toCleanupContext = (context: LabContext): LabContext =>
  toQuietContext({ ...context, session: { ...context.session, signal: context.session.broken } });

/**
 * The snapshot in which an experiment keeps the user's state. Until the experiment removes or leaves it, the host has
 * a record that its restore is due (api/preflight/outstanding-restore.ts).
 */
export class SavedState {
  /** The snapshot's name. */
  readonly name: string;
  readonly #session: Session;

  constructor(session: Session, name: string) {
    this.name = name;
    this.#session = session;
  }

  /**
   * Snapshots the lab in its current state, including any manual changes. The session must hold the lab's lock.
   * @throws OutstandingRestoreError, or any error from `saveSnapshot`
   */
  static async save(context: LabContext, purpose: SavedStatePurpose): Promise<SavedState> {
    const { session } = context;
    const name = `${purpose}-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-')}`;
    await recordRestoreDue(context, { snapshot: name, command: commands[purpose] });
    for (const earlier of await listSnapshots(context))
      if (new RegExp(`^${purpose}-\\d{8}-\\d{6}$`).test(earlier.name))
        emitNotice(session, describeLeftoverSnapshot(earlier.name));
    const saved = new SavedState(session, name);
    await saveSnapshot(toQuietContext(context), name).catch(async (error: unknown) => {
      // The experiment has changed nothing, but Ctrl-C lets the snapshot be completed.
      await clearRestoreDue(context, name);
      if (error instanceof InterruptedError && (await hasSnapshot(context, name))) await saved.remove(context);
      throw error;
    });
    session.broken?.addEventListener('abort', saved.#printRestoreHint);
    return saved;
  }

  /** A forced stop also ends any restore, and leaves the snapshot behind. */
  readonly #printRestoreHint = (): void => {
    const command = labCommand('snapshot', 'restore', this.name, '--yes');
    emitNotice(this.#session, advise('the lab has not been restored; to restore it, run: ', command));
  };

  /**
   * Awaits the final restore, and deletes the snapshot unless the guests' files may not have been restored.
   * @param wasHealthy - false if the cluster was already unhealthy, so it may fail to start again
   * @returns an error message, or undefined on success
   */
  async removeAfter(context: LabContext, restore: Promise<void>, wasHealthy: boolean): Promise<string | undefined> {
    let errorMessage: string | undefined;
    try {
      await restore;
    } catch (error) {
      if (!isExpectedFailure(error)) throw error;
      if (!(error instanceof UnhealthyAfterRestoreError)) return this.describeFailedRestore(error);
      if (wasHealthy)
        errorMessage = formatSessionHint(this.#session, advise(`${error.message}; fix the cause, then run: `, labUp));
    }
    await this.remove(context);
    return errorMessage;
  }

  describeFailedRestore({ message }: Error): string {
    const retry = labCommand('snapshot', 'restore', this.name);
    return formatSessionHint(this.#session, advise(`${message}; to retry, run: `, retry));
  }

  /** Deletes the snapshot, even after a forced stop. */
  remove(context: LabContext): Promise<void> {
    this.#session.broken?.removeEventListener('abort', this.#printRestoreHint);
    const quiet = toQuietContext(context);
    return deleteSnapshot({ ...quiet, session: { ...quiet.session, signal: undefined } }, this.name);
  }

  /** Leaves it to the user to restore or delete the snapshot. */
  async leave(context: LabContext): Promise<void> {
    this.#session.broken?.removeEventListener('abort', this.#printRestoreHint);
    await clearRestoreDue(context, this.name);
    notifyHowToRestore(this.#session, this.name);
  }
}

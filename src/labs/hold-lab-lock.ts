import { randomUUID } from 'node:crypto';
import { createLockLostError } from '../hosts/lock.ts';
import { withLabContext } from './open.ts';
import { listLockTokens, publicKey, toLockKey } from './lab-lock.ts';
import { emitNotice, type Session } from './session.ts';
import type { ExperimentClaim, LabContext } from './context.ts';

export interface HoldLockOptions extends Omit<ExperimentClaim, 'admits'> {
  /** Approves the `directory` setting without prompting. */
  readonly yes?: boolean;
}

/**
 * Holds the lab's lock during `work`, which may consist of many runs (lab-lock.ts). The lab need not exist yet.
 * @param work - receives the session that its runs, clients and tests must use
 * @throws LockHeldError, InterruptedError
 */
export function withLabLock<T>(
  session: Session,
  { command, kind, yes }: HoldLockOptions,
  work: (locked: Session) => Promise<T>,
): Promise<T> {
  const token = randomUUID();
  const experiment = { command, kind, admits: [toLockKey(token), ...(kind === 'external-test' ? [publicKey] : [])] };
  let result: Promise<T>;
  async function hold(context: LabContext): Promise<void> {
    const lock = await context.takeLock();
    const lost = new AbortController();
    lock.onLost(() => {
      emitNotice(session, 'lost the connection that was holding the lab lock');
      lost.abort(createLockLostError());
    });
    // sshd allows only ten sessions, and from now on this context needs none but the lock's.
    context.hosts.kill();
    result = work({ ...session, heldLock: { tokens: [...listLockTokens(session), token], lost: lost.signal } });
    // Errors pass by this context, whose view of the lab is outdated by then, so that it does not try to explain them.
    await Promise.allSettled([result]);
  }
  return withLabContext(session, hold, { locked: true, experiment, yes }).then(() => result);
}

import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { createLockLostError } from '../hosts/lock.ts';
import { LockHeldError } from '../model/errors.ts';
import type { Lock } from '../model/host.ts';
import { type LabContext, withLabContext } from './context.ts';
import { type ExperimentClaim, listLockTokens, publicKey, toLockKey } from './lab-lock.ts';
import { assertNotInterrupted, awaitWithProgress, emitNotice, type Session } from './session.ts';

export interface HoldLockOptions {
  /** Identifies the experiment to other commands: `lab check`. */
  readonly command: string;
  /**
   * - `test-run`: `lab check` or `lab test`.
   * - `external-test`: a test that another program runs. It waits for the lock, because runners start tests in
   *   parallel. It then keeps out only other tests, since its own commands look like anyone else's.
   */
  readonly kind?: 'test-run' | 'external-test';
  /** Approves the `directory` setting without prompting. */
  readonly yes?: boolean;
}

const retryIntervalMs = 500;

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
  const isExternal = kind === 'external-test';
  const claim = { command, admits: [toLockKey(token), ...(isExternal ? [publicKey] : [])], isTestRun: !!kind };
  let result: Promise<T>;
  async function hold(context: LabContext): Promise<void> {
    const lock = await (isExternal ? waitForLock(context, claim) : context.takeLock(claim));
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
  return withLabContext(session, hold, { changes: true, yes }).then(() => result);
}

/** @throws InterruptedError */
async function waitForLock(context: LabContext, claim: ExperimentClaim): Promise<Lock> {
  const { session } = context;
  for (let attempt = 0; ; attempt++) {
    try {
      return await context.takeLock(claim);
    } catch (error) {
      if (!(error instanceof LockHeldError)) throw error;
      if (attempt === 0) emitNotice(session, `${error.message}; waiting for it to finish`);
    }
    await awaitWithProgress(session, () => 'waiting for the lab lock', setTimeout(retryIntervalMs));
    assertNotInterrupted(session);
  }
}

import { type BasicChange, isUserCommand } from '../model/change.ts';
import { CommandFailedError, CommandTimeoutError, StepTimeoutError } from '../model/errors.ts';
import type { WaitPolicy } from '../model/step.ts';

const maxAttempts = 3;

/** What is known after an attempt at a step has failed. */
export interface FailedAttempt {
  /** Counts from 1. */
  readonly number: number;
  /** A `CommandFailedError` means that the command is known to have ended. */
  readonly error: unknown;
  /** Set if the connection was lost, but the host is back and none of the step's commands is still running. */
  readonly hasReconnected?: boolean;
  /** The changes that the attempt set out to apply. */
  readonly changes: readonly BasicChange[];
  /** The changes that the step needs now. Undefined unless one of its changes failed or its host came back. */
  readonly pending?: readonly BasicChange[];
  /** The pending changes that have already been started in this run. */
  readonly repeats: readonly BasicChange[];
  readonly waitPolicy?: WaitPolicy;
  /** Whether the step's `lastResort` has been applied. */
  readonly hasFallenBack?: boolean;
}

/**
 * Decides how a step continues: with its pending changes, which may be none; with its `lastResort`; or not at all.
 * See "When a command runs again" in docs/architecture.md.
 */
export function decideRetry(attempt: FailedAttempt): 'continue' | 'fall-back' | 'fail' {
  const { number, error, changes, pending, repeats, waitPolicy, hasFallenBack } = attempt;
  const mayRepeat = number < maxAttempts && !hasFallenBack;
  if (repeats.some(isUserCommand)) return 'fail';
  if (attempt.hasReconnected) return pending && mayRepeat ? 'continue' : 'fail';
  if (!waitPolicy || !(error instanceof CommandFailedError || error instanceof StepTimeoutError)) return 'fail';
  // A last resort may be destructive, so a failed read is no reason to skip the regular changes.
  const giveUp = waitPolicy.lastResort && !hasFallenBack && changes.length > 0 ? 'fall-back' : 'fail';
  if (!pending || number > maxAttempts + 1) return giveUp;
  // Transient failures are typical of single commands, such as starting a service, rather than of long builds.
  if (number === 1 && changes.length > 1) return giveUp;
  // A failed command may have taken effect anyway.
  if (pending.length === 0) return 'continue';
  const isKnownToHang = changes.some((change) => change.is === 'command' && change.retryAfterTimeout);
  if (error instanceof CommandTimeoutError && error.timeoutMs >= waitPolicy.timeoutMs && !isKnownToHang) return giveUp;
  return mayRepeat || pending.every(({ is }) => is === 'wait') ? 'continue' : giveUp;
}

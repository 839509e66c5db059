import { type LabError, readIfReachable } from '../model/errors.ts';
import type { HostReaders, Step, Task } from '../model/step.ts';

/** How to handle a wait that is making no progress. */
export interface StallOptions {
  /** How long the state may stay unchanged before the wait counts as stalled. */
  readonly thresholdMs: number;
  /** Looks for a problem that is blocking the step and will not resolve itself. */
  readonly findPermanentCause: (step: Step<Task>) => Promise<LabError | undefined>;
  /** Whether earlier steps may be rerun. Only safe if no step in the run undoes another. */
  readonly mayRerunSteps: boolean;
}

/** The limit on reruns per wait. More would only mask something that keeps undoing the earlier steps. */
const maxRepairs = 2;

/**
 * Monitors one wait. Once the state has been unchanged for `thresholdMs`, reruns any dependencies whose changes
 * have been lost or, if there are none, looks for a permanent cause. A slow guest can briefly look broken, so the
 * wait only fails if two consecutive searches find the same cause.
 * @param rerunDependencies - returns whether it changed anything; undefined if steps must not be rerun
 * @returns a function to call with each polled state. It returns true after a repair, and throws a permanent cause.
 */
export function createStallDetector(
  step: Step<Task>,
  options: StallOptions,
  rerunDependencies?: () => Promise<boolean>,
) {
  let lastState: string | undefined;
  let since = 0;
  let searches = 0;
  let repairs = 0;
  let suspectedCause: string | undefined;

  function reset(state: string | undefined): void {
    lastState = state;
    since = performance.now();
    searches = 0;
    suspectedCause = undefined;
  }

  return async (state: string): Promise<boolean> => {
    if (state !== lastState) reset(state);
    // Confirm a suspected cause quickly. Otherwise back off, because searching slows down a busy machine.
    const pauseMs = options.thresholdMs * (suspectedCause === undefined ? searches + 1 : 0.5);
    if (performance.now() - since < pauseMs) return false;
    if (repairs < maxRepairs && (await rerunDependencies?.())) {
      repairs++;
      reset(undefined);
      return true;
    }
    const cause = await options.findPermanentCause(step);
    if (cause && cause.message === suspectedCause) throw cause;
    suspectedCause = cause?.message;
    since = performance.now();
    searches++;
    return false;
  };
}

/**
 * Calls a step's own `findPermanentCause` on the stall detector's schedule. It does not wait for the polled state to
 * stop changing, because that text may contain timestamps.
 * @returns a function to call after each poll, which throws a permanent cause
 */
export function createPermanentFailureCheck(step: Step<Task>, options: StallOptions, readers: HostReaders) {
  const findPermanentCause = () => readIfReachable(async () => step.waitPolicy?.findPermanentCause?.(readers));
  const detectStall = createStallDetector(step, { ...options, findPermanentCause });
  return () => detectStall('');
}

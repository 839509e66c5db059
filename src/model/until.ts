import { Interrupted, LabError } from './errors.ts';

export type Nothing = undefined | false | '';

/**
 * Calls `read` until it returns something other than `Nothing`.
 * A LabError counts as `Nothing`, because callers wait for hosts that fail meanwhile.
 * @returns undefined after the timeout or an abort
 * @throws Interrupted; any error that is no LabError, because it is a bug
 */
export async function until<T>(
  read: () => Promise<T | Nothing>,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<T | undefined> {
  const end = performance.now() + timeoutMs;
  for (let pause = 200; performance.now() < end && !signal?.aborted; pause = Math.min(pause * 1.5, 3000)) {
    const found = await read().catch((error: unknown) => {
      if (error instanceof Interrupted || !(error instanceof LabError)) throw error;
      return undefined; // The next attempt may succeed.
    });
    if (found !== undefined && found !== false && found !== '') return found;
    await new Promise((wake) => setTimeout(wake, pause));
  }
  return undefined;
}

import type { RecordedRequests } from '../history/requests.ts';
import { poll } from '../../util/poll.ts';
import { assertNotInterrupted } from '../../labs/session.ts';

/** The user's clients or the probe, while they measure a service. */
export interface RequestSource {
  /**
   * Returns the requests so far, once there are enough. The clients end them with a read of all data.
   * @param isEnough - polled until it returns true, or until twice the downtime limit has passed
   * @param isFinal - whether this is the last call, so that no write may follow the read
   * @throws InterruptedError
   */
  readonly measure: (isEnough: (requests: RecordedRequests) => boolean, isFinal: boolean) => Promise<RecordedRequests>;
  readonly stop: () => Promise<void>;
}

/** Polls `isEnough` as `RequestSource.measure` describes. */
export async function waitForRequests(isEnough: () => boolean, maxDowntimeMs: number, signal?: AbortSignal) {
  await poll(() => Promise.resolve(isEnough()), { timeoutMs: 2 * maxDowntimeMs + 30_000, intervalMs: 100, signal });
  assertNotInterrupted({ signal });
}

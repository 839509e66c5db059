import type { Testbed } from './run-experiment.ts';

/** Resets a cluster to its clean state. */
export type ClusterResetFunction = () => Promise<Testbed>;

export interface TestQueue<T> {
  /** The pending tests, which `scheduleTests` takes from the front. Empty the array to stop starting new tests. */
  readonly waiting: T[];
  /**
   * Runs one test.
   * @param isFirst - whether this is the primary cluster from `lab up`, which outlives the tests
   */
  readonly run: (test: T, cluster: Testbed, isFirst: boolean) => Promise<void>;
}

/**
 * Runs each test on a freshly reset cluster, starting the tests in order.
 * @param onLostSpare - if given, the workers are spares: tests run one at a time while the other clusters reset,
 *   and the last test runs on the primary cluster so that the user can inspect it. If a spare fails to reset, this
 *   callback receives the error and the tests continue without that spare.
 * @throws the first error, once the other clusters have finished their current tests
 */
export async function scheduleTests<T>(
  clusters: readonly ClusterResetFunction[],
  { waiting, run }: TestQueue<T>,
  onLostSpare?: (error: unknown) => void,
): Promise<void> {
  const errors: unknown[] = [];
  const stop = (error: unknown) => {
    errors.push(error);
    waiting.length = 0;
  };
  /** How many clusters are resetting or waiting for their turn. Each will take a pending test. */
  let preparing = 0;
  let lastTest = Promise.resolve();

  async function runClusterLoop(reset: ClusterResetFunction, started: Promise<Testbed>): Promise<void> {
    const isFirst = reset === clusters[0];
    const onLost = isFirst ? undefined : onLostSpare;
    // A spare leaves the last test to the primary cluster.
    const reserved = onLost ? 1 : 0;
    const runNext = async (cluster: Testbed) => {
      preparing--;
      if (waiting.length > reserved) await run(waiting.shift() as T, cluster, isFirst).catch(stop);
    };
    for (let prepared = started; ; prepared = reset()) {
      preparing++;
      const cluster = await prepared.catch((error: unknown) => {
        preparing--;
        (onLost ?? stop)(error);
      });
      if (!cluster) return;
      if (onLostSpare) {
        lastTest = lastTest.then(() => runNext(cluster));
        await lastTest;
      } else {
        await runNext(cluster);
      }
      const leftToOthers = isFirst && onLostSpare ? 0 : Math.max(preparing, reserved);
      if (waiting.length <= leftToOthers) return;
    }
  }

  const loops: Promise<void>[] = [];
  // Start the clusters sequentially because the first one builds the images that they all use.
  for (const reset of clusters) {
    if (waiting.length === 0) break;
    const started = reset();
    loops.push(runClusterLoop(reset, started).catch(stop));
    // `runClusterLoop` handles the error. Do not start any more clusters after a failure.
    const [startup] = await Promise.allSettled([started]);
    if (startup.status === 'rejected') break;
  }
  await Promise.all(loops);
  if (errors.length > 0) throw errors[0];
}

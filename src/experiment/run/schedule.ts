/* The scheduler that spreads the tests of `lab test`, and the scenarios of `lab check`, across clusters. */

/** Makes a cluster ready for its next job, and returns the function that runs the job there. */
export type PrepareCluster<Job> = () => Promise<(job: Job) => Promise<void>>;

/** Starts a cluster, keeps it open during `work`, and then cleans up. */
export type ScheduledCluster<Job> = (work: (prepare: PrepareCluster<Job>) => Promise<void>) => Promise<void>;

export interface ScheduleOptions {
  /** Runs one job at a time, while the other clusters prepare for theirs. */
  readonly isSerial?: boolean;
  /** The kind of cluster that the last job is left to. Default: whichever is ready first. */
  readonly lastJobOn?: 'primary' | 'worker';
  /** If set, a worker that cannot be prepared is reported here, and the jobs continue without it. */
  readonly onWorkerLost?: (error: unknown, number: number) => void;
}

/**
 * Runs jobs on whichever cluster is ready, starting them in order.
 * @param clusters - the primary cluster from `lab up`, then the workers, which are numbered from 2
 * @param waiting - the pending jobs, which are taken from the front. Empty the array to stop starting new ones
 * @throws the first error, once the other clusters have finished their current jobs
 */
export async function scheduleJobs<Job>(
  [primary, ...workers]: readonly ScheduledCluster<Job>[],
  waiting: Job[],
  { isSerial, lastJobOn, onWorkerLost }: ScheduleOptions = {},
): Promise<void> {
  const errors: unknown[] = [];
  const stop = (error: unknown) => {
    errors.push(error);
    waiting.length = 0;
  };
  /** The clusters that are starting, resetting or waiting for their turn. Each will take a pending job. */
  const preparing = new Set<ScheduledCluster<Job>>();
  let lastTurn = Promise.resolve();
  const runInTurn = (work: () => Promise<void>) => (isSerial ? (lastTurn = lastTurn.then(work)) : work());

  /** @param reserved - how many jobs to leave to the other clusters */
  async function serve(cluster: ScheduledCluster<Job>, reserved: number, onReady?: () => void): Promise<void> {
    const takesLastJob = cluster === primary && lastJobOn === 'primary';
    const isNeeded = () => waiting.length > (takesLastJob ? 0 : Math.max(preparing.size, reserved));
    async function runJobs(prepare: PrepareCluster<Job>): Promise<void> {
      do {
        preparing.add(cluster);
        const run = await prepare();
        await runInTurn(async () => {
          preparing.delete(cluster);
          const running = waiting.length > reserved ? run(waiting.shift() as Job) : undefined;
          onReady?.();
          await running?.catch(stop);
        });
      } while (isNeeded());
    }
    preparing.add(cluster);
    await cluster(runJobs).catch((error: unknown) => {
      const isLost = preparing.delete(cluster) && cluster !== primary;
      if (isLost && onWorkerLost) onWorkerLost(error, workers.indexOf(cluster) + 2);
      else stop(error);
    });
  }

  // The workers start once the primary cluster is ready, because it builds the images that they all use.
  let workerLoops: readonly Promise<void>[] | undefined;
  const startWorkers = () => {
    const needed = workers.slice(0, waiting.length);
    workerLoops ??= needed.map((worker) => serve(worker, lastJobOn === 'primary' ? 1 : 0).catch(stop));
  };
  if (!primary || waiting.length === 0) return;
  await serve(primary, lastJobOn === 'worker' && workers.length > 0 ? 1 : 0, startWorkers);
  await Promise.all(workerLoops ?? []);
  // The remaining jobs were left to workers that have been lost.
  if (waiting.length > 0) await serve(primary, 0);
  if (errors.length > 0) throw errors[0];
}

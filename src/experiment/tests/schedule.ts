import type { Subject } from '../run.ts';

/** Makes a cluster fresh. */
export type Fresh = () => Promise<Subject>;

export interface Work<T> {
  /** What waits, in order. `schedule` takes from its front. If somebody empties it, nothing more begins. */
  readonly waiting: T[];
  /** Runs one test. @param isFirst whether the cluster is that of `lab up`, which stays after the tests */
  readonly run: (test: T, cluster: Subject, isFirst: boolean) => Promise<void>;
}

/**
 * Runs the tests side by side, each on a cluster that has just become fresh. They begin in their order.
 * @throws the first error. The other clusters first end the tests that they run now
 */
export async function sideBySide<T>(clusters: readonly Fresh[], { waiting, run }: Work<T>): Promise<void> {
  const errors: unknown[] = [];
  const stop = (error: unknown) => {
    errors.push(error);
    waiting.length = 0;
  };
  /** How many clusters become fresh now. Each of them will take a test. */
  let preparing = 0;
  const prepare = (fresh: Fresh) => {
    preparing++;
    return fresh().finally(() => preparing--);
  };
  async function work(fresh: Fresh, started: Subject): Promise<void> {
    for (let cluster = started, test; (test = waiting.shift()) !== undefined; cluster = await prepare(fresh)) {
      await run(test, cluster, fresh === clusters[0]);
      if (waiting.length <= preparing) return;
    }
  }

  const works: Promise<void>[] = [];
  // Start one cluster after the other, because the first one builds the images that all use.
  for (const fresh of clusters)
    if (waiting.length > 0) await fresh().then((started) => void works.push(work(fresh, started).catch(stop)), stop);
  await Promise.all(works);
  if (errors.length > 0) throw errors[0];
}

/**
 * Runs one test at a time, in their order. The other clusters are spares, which become fresh meanwhile.
 * The last test runs on the first cluster, so that the user can look at it.
 * @param onLostSpare gets the error of a spare that does not become fresh. The tests go on without it
 */
export async function oneByOne<T>(
  [first, ...spares]: readonly [Fresh, ...Fresh[]],
  { waiting, run }: Work<T>,
  onLostSpare: (error: unknown) => void,
): Promise<void> {
  type Prepared = { readonly fresh: Fresh } & ({ readonly cluster: Subject } | { readonly error: unknown });
  const preparing = new Map<Fresh, Promise<Prepared>>();
  const prepare = (fresh: Fresh, ready = fresh()) => {
    const prepared = ready.then(
      (cluster) => ({ fresh, cluster }),
      (error: unknown) => ({ fresh, error }),
    );
    preparing.set(fresh, prepared);
  };
  // Start one cluster after the other, because the first one builds the images that all use.
  // If one fails, no further one starts.
  let starting = first();
  prepare(first, starting);
  for (const spare of spares) {
    starting = starting.then(spare);
    prepare(spare, starting);
  }
  try {
    while (waiting.length > 0) {
      const usable = [...preparing].filter(([fresh]) => waiting.length > 1 || fresh === first);
      const prepared = await Promise.race(usable.map(([, promise]) => promise));
      const { fresh } = prepared;
      preparing.delete(fresh);
      if ('error' in prepared) {
        if (fresh === first) throw prepared.error;
        onLostSpare(prepared.error);
        continue;
      }
      await run(waiting.shift() as T, prepared.cluster, fresh === first);
      if (waiting.length > (fresh === first ? 0 : preparing.size)) prepare(fresh);
    }
  } finally {
    waiting.length = 0;
    await Promise.all(preparing.values());
  }
}

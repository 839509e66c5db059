import { expect, test } from 'vitest';
import { type ScheduledCluster, scheduleJobs } from '../../../src/experiment/run/schedule.ts';

async function waitTurns(count: number): Promise<void> {
  for (let n = 0; n < count; n++) await new Promise(setImmediate);
}

/**
 * Fakes 30 jobs and some clusters.
 * @param turns - for each cluster, how many turns of the event loop it takes to prepare, or the error that it throws
 */
function fakeClusters(...turns: readonly (number | Error)[]) {
  const order = Array.from({ length: 30 }, (_, n) => n);
  const started: { job: number; cluster: number; beside: number }[] = [];
  const closed: number[] = [];
  let running = 0;
  const clusters = turns.map((count, cluster): ScheduledCluster<number> => {
    const run = async (job: number) => {
      await waitTurns(started.push({ job, cluster, beside: running++ }) % 4);
      running--;
      if (job < 0) throw new Error('the job failed');
    };
    const prepare = () => (count instanceof Error ? Promise.reject(count) : waitTurns(count).then(() => run));
    return (work) => work(prepare).finally(() => closed.push(cluster));
  });
  return { clusters, waiting: [...order], order, started, closed };
}

const turnTables = [
  [9, 1, 3],
  [1, 9, 3],
  [3, 3, 3],
  [0, 200, 200],
];

test.for(turnTables)(
  'with spares that take %i, %i and %i turns, jobs run one at a time and end on the primary',
  async (turns) => {
    const { clusters, waiting, started, order } = fakeClusters(...turns);

    await scheduleJobs(clusters, waiting, { isSerial: true, lastJobOn: 'primary' });

    expect(started.map(({ job }) => job)).toEqual(order);
    expect(started.filter(({ beside }) => beside > 0)).toEqual([]);
    expect(started.at(-1)?.cluster).toBe(0);
  },
);

test.for(turnTables)('with clusters that take %i, %i and %i turns, none starts for nothing', async (turns) => {
  const { clusters, waiting, started, order, closed } = fakeClusters(...turns);

  await scheduleJobs(clusters, waiting, { lastJobOn: 'worker' });

  expect(started.map(({ job }) => job)).toEqual(order);
  expect(new Set(started.map(({ cluster }) => cluster)).size).toBe(3);
  expect(started.at(-1)?.cluster).not.toBe(0);
  expect(closed.toSorted()).toEqual([0, 1, 2]);
});

test.for(['primary', 'worker'] as const)(
  'with the last job meant for the %s, a lost worker is reported and leaves no job undone',
  async (lastJobOn) => {
    const { clusters, waiting, started, order } = fakeClusters(3, new Error('no memory'));
    const lost: unknown[] = [];

    await scheduleJobs(clusters, waiting, { lastJobOn, onWorkerLost: (...args) => lost.push(args) });

    expect(started.map(({ job }) => job)).toEqual(order);
    expect(lost).toEqual([[new Error('no memory'), 2]]);
  },
);

test('a job that fails on a worker stops the run instead of being taken for a lost worker', async () => {
  const { clusters, started, closed } = fakeClusters(20, 0);

  const running = scheduleJobs(clusters, [0, -1, 2, 3], { onWorkerLost: () => expect.unreachable() });

  await expect(running).rejects.toThrow('the job failed');
  expect(started.map(({ job }) => job)).toEqual([0, -1]);
  expect(closed).toHaveLength(2);
});

test('no worker starts if the primary cluster does not', async () => {
  const { clusters, waiting, closed } = fakeClusters(new Error('no image'), 1);

  await expect(scheduleJobs(clusters, waiting, { onWorkerLost: () => {} })).rejects.toThrow('no image');

  expect(closed).toEqual([0]);
});

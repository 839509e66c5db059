import { describe, expect, test } from 'vitest';
import type { Experiment } from '../../../src/experiment/run/experiment.ts';
import { runExperiment } from '../../../src/experiment/run/run-experiment.ts';
import { runWatchLoop } from '../../../src/experiment/watch/watch.ts';
import { scheduleTests } from '../../../src/experiment/run/schedule.ts';
import { LockHeldError, InterruptedError, LabError } from '../../../src/model/errors.ts';
import type { ExperimentReportInput } from '../../../src/experiment/report/data.ts';
import { createFakeSubject } from '../fake-subject.ts';

/** Creates a subject that collects the reports finished by the runner. */
function createRecordingSubject() {
  const reports: ExperimentReportInput[] = [];
  return { ...createFakeSubject({}, (_, input) => void reports.push(input)), reports };
}

const noopExperiment: Experiment = { name: 'calm', scenario: () => Promise.resolve(), checkers: [] };

describe('the runner', () => {
  test('passes a clean experiment and gives no verdict without checkers', async () => {
    const { subject, reports } = createRecordingSubject();
    await runExperiment(subject, noopExperiment);
    await runExperiment(subject, { ...noopExperiment, checkers: undefined });
    expect(reports.map(({ passed }) => passed)).toEqual([true, undefined]);
  });

  test('reports a scenario failure along with subsequent checker findings', async () => {
    const { subject, reports } = createRecordingSubject();
    const scenario = () => Promise.reject(new LabError('no quorum'));
    const { violations } = await runExperiment(subject, {
      ...noopExperiment,
      scenario,
      checkers: [() => ['disk: lost']],
    });
    expect(violations).toEqual(['no quorum', 'disk: lost']);
    expect(reports).toMatchObject([{ passed: false, wrong: violations }]);
  });

  test('retains a transient violation', async () => {
    const pendingViolations = ['lost'];
    const checkers = [() => pendingViolations.splice(0)];
    const scenario: Experiment['scenario'] = async ({ runCheckers }) => expect(await runCheckers()).toBe('lost');
    const { violations } = await runExperiment(createRecordingSubject().subject, {
      ...noopExperiment,
      checkers,
      scenario,
    });
    expect(violations).toEqual(['lost']);
  });

  test.each([new InterruptedError('interrupted'), new LockHeldError('held'), new TypeError('a bug')])(
    'writes a report without a verdict after %s',
    async (error) => {
      const { subject, reports } = createRecordingSubject();
      await expect(
        runExperiment(subject, { ...noopExperiment, scenario: () => Promise.reject(error) }),
      ).rejects.toThrow(error.message);
      expect(reports).toMatchObject([{ passed: undefined }]);
    },
  );
});

test('a watch emits each change once and stops when aborted', async () => {
  const { subject, events, reports } = createRecordingSubject();
  const controller = new AbortController();
  const seen: string[] = [];
  events.push({ at: 1, guest: 'molly', state: 'lost' });
  const onChange = ({ state }: { state: string }) => {
    if (seen.push(state) === 1) events.push({ at: Date.now(), guest: 'molly', state: 'fenced' });
    else controller.abort();
  };
  const scenario: Experiment['scenario'] = (runner) => runWatchLoop(runner, { onReportReady() {}, onChange });

  const watched = runExperiment({ ...subject, signal: controller.signal }, { name: 'watch', scenario });

  await expect(watched).rejects.toThrow(InterruptedError);
  expect(seen).toEqual(['lost', 'fenced']);
  expect(reports).toHaveLength(1);
});

test('a watch retracts a lost-guest event if the guest that reported it is fenced', async () => {
  const { subject, events } = createRecordingSubject();
  const controller = new AbortController();
  const seen: string[] = [];
  events.push({ at: 1, guest: 'molly', state: 'lost' });
  const onChange = ({ guest, state }: { guest: string; state: string }) => {
    if (seen.push(`${guest}: ${state}`) === 1) events.splice(0, 1, { at: 2, guest: 'frederick', state: 'fenced' });
    else controller.abort();
  };
  const scenario: Experiment['scenario'] = (runner) => runWatchLoop(runner, { onReportReady() {}, onChange });

  const watched = runExperiment({ ...subject, signal: controller.signal }, { name: 'watch', scenario });

  await expect(watched).rejects.toThrow(InterruptedError);
  expect(seen).toEqual(['molly: lost', 'frederick: fenced', 'molly: in the cluster']);
});

describe('tests start in order', () => {
  /** Fakes three clusters, each taking the given number of event loop turns to reset. */
  function fakeClusters(...turns: readonly [number, number, number]) {
    const { subject } = createFakeSubject();
    const waitTurns = async (count: number) => {
      for (let n = 0; n < count; n++) await new Promise(setImmediate);
    };
    const cluster = (count: number) => () => waitTurns(count).then(() => subject);
    const started: (readonly [number, boolean])[] = [];
    const waiting = Array.from({ length: 30 }, (_, n) => n);
    const order = [...waiting];
    const run = (testIndex: number, _: unknown, isFirst: boolean) => waitTurns(started.push([testIndex, isFirst]) % 4);
    return {
      clusters: [cluster(turns[0]), cluster(turns[1]), cluster(turns[2])] as const,
      work: { waiting, run },
      started,
      order,
    };
  }

  test.each([
    [9, 1, 3],
    [1, 9, 3],
    [3, 3, 3],
  ])('with spares that take %i, %i and %i turns', async (a, b, c) => {
    const { clusters, work, started, order } = fakeClusters(a, b, c);
    await scheduleTests(clusters, work, () => expect.unreachable());
    expect(started.map(([testIndex]) => testIndex)).toEqual(order);
    expect(started.some(([, isFirst]) => !isFirst)).toBe(true);
    expect(started.at(-1)).toEqual([29, true]);
  });

  test('in parallel', async () => {
    const { clusters, work, started, order } = fakeClusters(9, 1, 3);
    await scheduleTests(clusters, work);
    expect(started.map(([testIndex]) => testIndex)).toEqual(order);
  });

  test('even if a spare fails to start, which is reported', async () => {
    const { clusters, work, started, order } = fakeClusters(3, 3, 3);
    const errors: unknown[] = [];
    await scheduleTests([clusters[0], () => Promise.reject(new Error('no memory'))], work, (error) =>
      errors.push(error),
    );
    expect(started.map(([testIndex]) => testIndex)).toEqual(order);
    expect(errors).toEqual([new Error('no memory')]);
  });
});

test('an interrupted experiment lists possible leftovers and its report', async () => {
  const scenario = () => Promise.reject(new InterruptedError('interrupted'));

  const running = runExperiment(createRecordingSubject().subject, {
    ...noopExperiment,
    scenario,
    interruptHint: 'a fault may go on',
  });

  await expect(running).rejects.toMatchObject({
    exitCode: 130,
    hint: expect.stringMatching(/^a fault may go on\n {2}see .*\/calm\/report\.html$/),
  });
});

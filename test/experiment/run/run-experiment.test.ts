import { describe, expect, test } from 'vitest';
import type { Experiment } from '../../../src/experiment/run/experiment.ts';
import { runExperiment } from '../../../src/experiment/run/run-experiment.ts';
import { runWatchLoop } from '../../../src/experiment/watch/watch.ts';
import { LockHeldError, InterruptedError, LabError } from '../../../src/model/errors.ts';
import type { ExperimentReportInput } from '../../../src/experiment/report/data.ts';
import { createFakeSubject } from '../fake-subject.ts';

/** Creates a subject that collects the reports finished by the runner. */
function createRecordingSubject() {
  const reports: ExperimentReportInput[] = [];
  return { ...createFakeSubject({}, (_, input) => void reports.push(input)), reports };
}

const noopExperiment: Experiment = { name: 'calm', scenario: () => Promise.resolve() };

describe('the runner', () => {
  test('passes a clean experiment and gives no verdict on one that only records', async () => {
    const { subject, reports } = createRecordingSubject();
    await runExperiment(subject, noopExperiment);
    await runExperiment(subject, { ...noopExperiment, isRecordOnly: true });
    expect(reports.map(({ passed }) => passed)).toEqual([true, undefined]);
  });

  test('reports the error that ended a scenario, followed by its other failures', async () => {
    const { subject, reports } = createRecordingSubject();
    const scenario: Experiment['scenario'] = ({ addFailure }) => {
      addFailure('disk: lost');
      return Promise.reject(new LabError('no quorum'));
    };

    const { failures, error } = await runExperiment(subject, { ...noopExperiment, scenario });

    expect({ failures, error }).toEqual({ failures: ['no quorum', 'disk: lost'], error: 'no quorum' });
    expect(reports).toMatchObject([{ passed: false, failures }]);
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

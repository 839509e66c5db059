import { describe, expect, test } from 'vitest';
import type { StallOptions } from '../../src/engine/stalls.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { type Change, wait } from '../../src/model/change.ts';
import { LabError, RefusedError } from '../../src/model/errors.ts';
import type { StepEvent } from '../../src/model/event.ts';
import type { Step, Task } from '../../src/model/step.ts';
import { createEngineHarness, createFakeStep } from './harness.ts';
import { useVirtualClock } from './virtual-clock.ts';

const waitPolicy = { timeoutMs: 600_000, hint: '' };
const noAddress = new RefusedError('molly has no address', 'lab down && lab up');

/**
 * Runs steps on a virtual clock with a 60 s stall threshold.
 * @param steps - receives the seconds since the run started
 */
async function run(steps: (seconds: () => number) => readonly Step<Task>[], stalls: Partial<StallOptions>) {
  const clock = useVirtualClock();
  const startedAt = clock.now;
  const seconds = () => (clock.now - startedAt) / 1000;
  const diagnosedAt: number[] = [];
  const finishedSteps: StepEvent[] = [];
  const findPermanentCause: StallOptions['findPermanentCause'] = async (waiting) => {
    diagnosedAt.push(Math.round(seconds() / 10) * 10);
    return stalls.findPermanentCause?.(waiting);
  };
  await executeRun({
    ...createEngineHarness(steps(seconds)).options,
    pause: 50,
    emit(event) {
      if (event.event === 'step') finishedSteps.push(event);
    },
    stalls: { thresholdMs: 60_000, mayRerunSteps: true, ...stalls, findPermanentCause },
  });
  return { failure: finishedSteps.at(-1)?.failure, diagnosedAt, seconds: seconds() };
}

const createWaitingStep = (problem: () => string | undefined, after: readonly Step<Task>[] = []) =>
  createFakeStep('waits', after, async () => [problem() ?? []].flat().map((text) => wait(text)), { waitPolicy });

describe('a wait without progress', () => {
  test('fails once two consecutive diagnoses find the same cause', async () => {
    const result = await run(() => [createWaitingStep(() => 'no answer')], {
      findPermanentCause: async () => noAddress,
    });

    expect(result.failure).toMatchObject({ message: noAddress.message, hint: noAddress.hint });
    expect(result.diagnosedAt).toEqual([60, 90]);
  });

  test('continues if the cause differs each time', async () => {
    let diagnoses = 0;
    const findPermanentCause = async () => new LabError(`cause ${diagnoses++}`);

    const result = await run((seconds) => [createWaitingStep(() => (seconds() < 200 ? 'slow' : undefined))], {
      findPermanentCause,
    });

    expect(result.failure).toBeUndefined();
  });

  test('runs until its timeout if no cause is found, backing off between diagnoses', async () => {
    const { failure, diagnosedAt } = await run(() => [createWaitingStep(() => 'slow')], {});

    expect(failure?.name).toBe('StepTimeoutError');
    expect(diagnosedAt).toEqual([60, 180, 360]);
  });
});

describe('a step that knows when waiting is pointless', () => {
  /** The state quotes the time, so the wait never looks stalled. */
  const runWith = (findCause: (seconds: number) => LabError | undefined) =>
    run((seconds) => {
      const step = createWaitingStep(() => (seconds() < 500 ? `refused at ${seconds()}` : undefined));
      return [{ ...step, waitPolicy: { ...waitPolicy, findPermanentCause: async () => findCause(seconds()) } }];
    }, {});

  test('fails once it has named the same cause twice', async () => {
    const { failure, seconds } = await runWith(() => new LabError('the unit has failed'));

    expect(failure?.message).toBe('the unit has failed');
    expect(Math.round(seconds / 10) * 10).toBe(90);
  });

  test('goes on if the cause has gone by the second look', async () => {
    const { failure } = await runWith((seconds) => (seconds < 70 ? new LabError('the unit has failed') : undefined));

    expect(failure).toBeUndefined();
  });
});

test('a slow wait that makes progress triggers no diagnosis', async () => {
  const votes = (seconds: number) => (seconds < 400 ? `${Math.floor(seconds / 20)} votes` : undefined);

  const result = await run((seconds) => [createWaitingStep(() => votes(seconds()))], {
    findPermanentCause: async () => noAddress,
  });

  expect(result).toMatchObject({ failure: undefined, diagnosedAt: [] });
});

describe('an earlier step whose effect is gone', () => {
  /** corosync exits 5 s after each of its first few starts. The wait succeeds once it has run for 10 s. */
  function createCrashingService(crashCount: number, overrides: Partial<Step<Task>> = {}) {
    const starts: number[] = [];
    const steps = (seconds: () => number) => {
      const uptime = () => seconds() - (starts.at(-1) ?? Infinity);
      const isRunning = () => starts.length > 0 && (starts.length > crashCount || uptime() < 5);
      const start: Change = { is: 'act', message: 'start', act: async () => void starts.push(seconds()) };
      const started = createFakeStep('corosync', [], async () => (isRunning() ? [] : [start]), overrides);
      const between = createFakeStep('between', [started], async () => []);
      return [
        started,
        between,
        createWaitingStep(() => (isRunning() && uptime() > 10 ? undefined : 'not quorate'), [between]),
      ];
    };
    return { starts, steps };
  }

  test('is repeated, and the wait then succeeds', async () => {
    const { starts, steps } = createCrashingService(1);

    expect(await run(steps, {})).toMatchObject({ failure: undefined, diagnosedAt: [] });
    expect(starts).toHaveLength(2);
  });

  test('is repeated only twice', async () => {
    const { starts, steps } = createCrashingService(Infinity);

    expect((await run(steps, {})).failure?.name).toBe('StepTimeoutError');
    expect(starts).toHaveLength(3);
  });

  test.each([
    ['in a run whose steps may undo each other', {}, { mayRerunSteps: false }],
    ['if no check can detect its effect', { once: true }, {}],
  ] as const)('is not repeated %s', async (_, overrides, stalls) => {
    const { starts, steps } = createCrashingService(1, overrides);

    expect((await run(steps, stalls)).failure?.name).toBe('StepTimeoutError');
    expect(starts).toHaveLength(1);
  });
});

import { describe, expect, test, vi } from 'vitest';
import { executeRun } from '../../src/engine/scheduler.ts';
import { type Change, file, noticeChange, wait } from '../../src/model/change.ts';
import {
  CommandFailedError,
  CommandTimeoutError,
  InterruptedError,
  LabError,
  NotReadyError,
  UnreachableError,
} from '../../src/model/errors.ts';
import type { Evidence, Step, Task } from '../../src/model/step.ts';
import {
  createActionStep,
  passingEvidence,
  getProgressMessages,
  createEngineHarness,
  createFakeStep,
  createThrowingStep,
  createFakeVerification,
  getStepVerdicts,
} from './harness.ts';

test('an action can tell that the run has been interrupted, so that it can stop waiting', async () => {
  const controller = new AbortController();
  const seen: unknown[] = [];
  const change: Change = {
    is: 'act',
    message: 'wait',
    async act(_host, _reportProgress, signal) {
      controller.abort(new InterruptedError('interrupted'));
      seen.push(signal?.reason);
      signal?.throwIfAborted();
    },
  };
  const { options } = createEngineHarness([createFakeStep('wait', [], async () => [change])]);

  await expect(executeRun({ ...options, signal: controller.signal })).rejects.toThrow(InterruptedError);

  expect(seen).toEqual([controller.signal.reason]);
});

test('a step made redundant by an earlier step changes nothing and keeps its notices', async () => {
  let changes: Change[] = [file('needless', 0o644, '')];
  const first = createActionStep('first', [], () => (changes = [noticeChange('all is there')]));
  const { options, steps } = createEngineHarness([first, createFakeStep('second', [first], async () => changes)]);

  await executeRun(options);

  expect(steps[1]).toMatchObject({ verdict: 'met', changes: [noticeChange('all is there')] });
});

test('a step whose host has not been started fails and reports what is missing', async () => {
  const { options, steps } = createEngineHarness([
    createThrowingStep('inside', [], new NotReadyError('boot', 'molly is off', 'lab up')),
  ]);

  await executeRun(options);

  expect(steps[0]?.failure).toMatchObject({ message: 'an earlier step has not run: molly is off', hint: 'lab up' });
});

test('a step cannot read a guest that a later step starts, unless the guest is already running', async () => {
  const getVerdict = async (boot: (after: Step<Task>[]) => Step<Task>) => {
    const first = createActionStep('first', []);
    const early = createFakeStep('early', [first], ({ on }) =>
      on('molly')
        .stat('up')
        .then(() => []),
    );
    const { options, steps } = createEngineHarness([first, early, boot([early])]);
    await executeRun(options);
    return getStepVerdicts(steps).early;
  };

  expect(await getVerdict((after) => createActionStep('boot', after, undefined, { provides: 'molly' }))).toBe('failed');
  expect(await getVerdict((after) => createFakeStep('boot', after, async () => [], { provides: 'molly' }))).toBe('met');
});

test('after a step starts guests, lab reconnects and can read them', async () => {
  const boot = createActionStep('boot', [], undefined, { provides: ['molly', 'rei'] });
  const inside = createFakeStep('inside', [boot], ({ on }) =>
    on('molly')
      .stat('up')
      .then(() => []),
  );
  const { options, steps } = createEngineHarness([boot, inside, createActionStep('other', [])]);
  const forget = vi.spyOn(options.hosts, 'forget');

  await executeRun(options);

  expect(forget.mock.calls).toEqual([['molly'], ['rei']]);
  expect(getStepVerdicts(steps).inside).toBe('met');
});

test('a file is written to its step’s host unless it specifies another', async () => {
  const changes = [file('own', 0o644, ''), { ...file('other', 0o644, ''), on: 'rei' }];
  const { options } = createEngineHarness([createFakeStep('write', [], async () => changes, { once: true })]);
  const host = vi.spyOn(options.hosts, 'host');

  await executeRun(options);

  expect(host.mock.calls).toEqual([['dom0'], ['rei']]);
});

test.each([
  [true, 'change'],
  [undefined, 'failed'],
] as const)('a change that no check can see succeeds only in a step with once: %s', async (once, verdict) => {
  const { options, steps, writes } = createEngineHarness([
    createFakeStep('restore', [], async () => [file('disk', 0o644, '')], { once }),
  ]);

  await executeRun(options);

  expect(steps[0]?.verdict).toBe(verdict);
  expect(writes).toEqual(['disk']);
});

test('LAB_INTERRUPT counts changes across all steps, excluding waits', async () => {
  const first = createFakeStep('first', [], async () => [file('a', 0o644, ''), wait('a boot')], { once: true });
  const second = createFakeStep('second', [first], async () => [file('b', 0o644, ''), file('c', 0o644, '')]);
  const { options, writes } = createEngineHarness([first, second]);

  await executeRun({ ...options, interruption: { how: 'fail', at: 3 } });

  expect(writes).toEqual(['a', 'b']);
});

describe('a command that fails', () => {
  const waitPolicy = { timeoutMs: 0, hint: 'look at the log', diagnose: async () => ['out of memory'] };
  const failure = () => new CommandFailedError({ host: 'molly', argv: ['start'], code: 1, stderr: 'crashed' });
  const other: Change = { is: 'act', message: 'enable', act: async () => {} };

  /**
   * Runs a step whose change always throws, in a running guest.
   * @param check - receives the change and the number of attempts so far
   */
  async function runFailingStep(
    check: (start: Change, attempts: number) => readonly Change[],
    overrides: Partial<Step<Task>> = { waitPolicy },
    error: Error = failure(),
    controller?: AbortController,
  ) {
    let attempts = 0;
    const act = async () => {
      attempts++;
      controller?.abort();
      throw error;
    };
    const boot = createFakeStep('boot', [], async () => [], { provides: 'molly', waitPolicy });
    const service = createFakeStep(
      'service',
      [boot],
      async () => check({ is: 'act', message: 'start', act }, attempts),
      overrides,
    );
    const { options, steps, events } = createEngineHarness([boot, service]);
    const running = executeRun({ ...options, signal: controller?.signal });
    await (controller ? expect(running).rejects.toThrow('interrupted') : running);
    return { attempts, ...steps[1], messages: getProgressMessages(events) };
  }

  test('is tried three times and then reported with the step’s diagnosis', async () => {
    expect(await runFailingStep((start) => [start])).toMatchObject({
      attempts: 3,
      failure: { detail: ['out of memory'] },
    });
  });

  test('is not retried if it took effect', async () => {
    const result = await runFailingStep((start, attempts) => (attempts === 0 ? [start] : []));

    expect(result).toMatchObject({ attempts: 1, verdict: 'change' });
    expect(result.messages).toContain(
      'command failed on molly with exit code 1: start; checking whether the command took effect anyway',
    );
  });

  test('fails at once if it hung for as long as the step may take, unless it took effect', async () => {
    const step = { waitPolicy: { ...waitPolicy, timeoutMs: 120_000 } };
    const hang = (ms: number) => new CommandTimeoutError({ host: 'molly', argv: ['start'], stderr: '' }, ms);
    const followedBy = (changes: readonly Change[]) => (start: Change, attempts: number) =>
      attempts === 0 ? [start] : changes;
    const failed = { attempts: 1, failure: { name: 'CommandTimeoutError', detail: ['out of memory'] } };

    expect(await runFailingStep((start) => [start], step, hang(120_000))).toMatchObject(failed);
    expect(await runFailingStep(followedBy([other]), step, hang(120_000))).toMatchObject(failed);
    expect(await runFailingStep(followedBy([]), step, hang(120_000))).toMatchObject({ verdict: 'change' });
    expect(await runFailingStep((start) => [start], step, hang(10_000))).toMatchObject({ attempts: 3 });
  });

  test('is retried only if its change is still pending', async () => {
    expect(await runFailingStep((start, attempts) => (attempts === 0 ? [start] : [other]))).toMatchObject({
      attempts: 1,
    });
    expect(await runFailingStep((start, attempts) => (attempts === 0 ? [start] : [other, start]))).toMatchObject({
      attempts: 3,
    });
  });

  test('is not retried in a step with other changes or without a wait policy', async () => {
    const failed = { attempts: 1, failure: { name: 'CommandFailedError' } };

    expect(await runFailingStep((start) => [start, other])).toMatchObject(failed);
    expect(await runFailingStep((start) => [start], {})).toMatchObject(failed);
  });

  test('is not retried after Ctrl-C, even if its guest was lost', async () => {
    const result = await runFailingStep(
      (start) => [start],
      { waitPolicy },
      new UnreachableError('molly', 'broken pipe'),
      new AbortController(),
    );

    expect(result).toMatchObject({ attempts: 1, messages: ['start'] });
  });

  test('is not confused with other errors, which are reported immediately', async () => {
    const result = await runFailingStep(
      (start) => [start],
      { waitPolicy },
      Object.assign(new LabError('full'), { host: 'molly', code: 255 }),
    );

    expect(result).toMatchObject({ attempts: 1, failure: { message: 'full', hint: undefined } });
  });

  test.each([
    [new LabError('cannot parse'), 'CommandFailedError'],
    [new UnreachableError('dom0', 'broken pipe'), 'UnreachableError'],
  ])('stays the reported failure if the next check fails too, unless the host is lost: %s', async (error, name) => {
    const result = await runFailingStep((start, attempts) => {
      if (attempts > 0) throw error;
      return [start];
    });

    expect(result).toMatchObject({ attempts: 1, failure: { name } });
  });
});

describe('a verification', () => {
  const lines = Array.from({ length: 30 }, (_, n) => `line ${n}`);
  const failed: Evidence = { passed: false, message: 'molly got no answer', hint: 'lab doctor', transcript: lines };

  test('that passes can use hosts, reports its evidence, and does not run a second time', async () => {
    const fence = createFakeVerification({
      run: (host) =>
        host('dom0')
          .writeFile('fenced', Buffer.from(''), 0o644)
          .then(() => passingEvidence),
    });
    const { options, steps, writes } = createEngineHarness([fence]);
    const explain = vi.fn();

    await executeRun({ ...options, explain });
    await executeRun({ ...options, explain });

    expect(steps).toMatchObject([{ verdict: 'change', evidence: passingEvidence }, { verdict: 'met' }]);
    expect(writes).toEqual(['fenced']);
    expect(explain).not.toHaveBeenCalled();
  });

  test('that has passed runs again only while its probe fails', async () => {
    let isProbeOk = true;
    const { options, steps } = createEngineHarness([createFakeVerification({ probe: async () => isProbeOk })]);

    for (const result of [true, true, false, true]) {
      isProbeOk = result;
      await executeRun(options);
    }

    expect(steps.map(({ verdict }) => verdict)).toEqual(['change', 'met', 'change', 'met']);
  });

  test('that fails is reported with the tail of its transcript on every run', async () => {
    const { options, steps } = createEngineHarness([createFakeVerification({ run: async () => failed })]);

    await executeRun(options);
    await executeRun(options);

    const failure = { message: 'molly got no answer', hint: 'lab doctor', detail: lines.slice(10) };
    expect(steps).toMatchObject([{ failure }, { failure }]);
  });

  test('that fails reports the diagnosed cause', async () => {
    const { options, steps, events } = createEngineHarness([createFakeVerification({ run: async () => failed })]);

    await executeRun({ ...options, explain: async (_, evidence) => ({ ...evidence, layer: 'multicast' }) });

    expect(getProgressMessages(events)).toEqual(['diagnosing the failure']);
    expect(steps[0]?.failure?.message).toBe('layer "multicast": molly got no answer');
  });
});

test('if a step’s changes have no effect, its last resort is applied and both are reported', async () => {
  let isOff = false;
  const shutDown: Change = { is: 'act', message: 'shut down', act: async () => {} };
  const lastResort: Change = { is: 'act', message: 'power off', act: async () => void (isOff = true) };
  const waitPolicy = { timeoutMs: 0, hint: 'look at it', lastResort };
  const { options, steps } = createEngineHarness([
    createFakeStep('stop', [], async () => (isOff ? [] : [shutDown]), { waitPolicy }),
  ]);

  await executeRun(options);

  expect(steps[0]).toMatchObject({ verdict: 'change', changes: [shutDown, lastResort] });
});

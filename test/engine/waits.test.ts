import { describe, expect, test } from 'vitest';
import { awaitHostRecovery, pollUntilUpToDate, type WaitContext } from '../../src/engine/waits.ts';
import { type Change, command, noticeChange, wait } from '../../src/model/change.ts';
import { LabError, NotReadyError, UnreachableError } from '../../src/model/errors.ts';
import type { WaitPolicy, Step, Task } from '../../src/model/step.ts';
import { createEngineHarness, createFakeStep, createThrowingStep } from './harness.ts';
import { useVirtualClock } from './virtual-clock.ts';

const booting = wait('molly has not booted');
const start = command(['start', 'molly']);

/** Creates a wait context with the steps that start the hosts, keyed by host name. */
function createWaitContext(providers: Record<string, Step<Task>> = {}, timeoutScale = 1): WaitContext {
  const { hosts, evidenceStore } = createEngineHarness([]).options;
  const readContext = { hosts, evidenceStore, gate: async () => {} };
  return { timeoutScale: async () => timeoutScale, readContext, providers: new Map(Object.entries(providers)) };
}

/**
 * Waits for a step on a virtual clock.
 * @param check - receives the milliseconds since the wait started
 */
async function runWait(
  check: (ms: number) => readonly Change[],
  policy?: Partial<WaitPolicy>,
  context = createWaitContext(),
  checkMs = 0,
) {
  const clock = useVirtualClock();
  const startedAt = clock.now;
  const messages: { message: string; timeoutMs?: number; atMs: number }[] = [];
  const repeatedAt: number[] = [];
  const slowCheck = async () => {
    clock.now += checkMs;
    return check(clock.now - startedAt);
  };
  const awaited = createFakeStep('awaited', [], slowCheck, {
    waitPolicy: policy && { timeoutMs: 10_000, hint: '', ...policy },
  });
  const reapply = async () => void repeatedAt.push(clock.now - startedAt);
  const report = (message: string, timeoutMs?: number) =>
    messages.push({ message, timeoutMs, atMs: clock.now - startedAt });
  const error = await pollUntilUpToDate(context, awaited, report, reapply).catch((thrown: unknown) => thrown);
  return {
    error,
    messages,
    repeatedAt,
    pauses: clock.pauses,
    seconds: Math.floor((clock.now - startedAt) / 1000),
  };
}

describe('a wait', () => {
  test.each([
    [1, 10],
    [3, 30],
  ])('at timeout scale %i times out after %i s', async (timeoutScale, timeout) => {
    const { seconds, messages } = await runWait(() => [booting], {}, createWaitContext({}, timeoutScale));

    expect(seconds).toBeGreaterThanOrEqual(timeout);
    expect(seconds).toBeLessThanOrEqual(timeout * 1.1);
    expect(messages[0]).toEqual({ message: 'molly has not booted', timeoutMs: timeout * 1000, atMs: 0 });
  });

  test.each([
    [[booting, wait('rei is off'), start], 'timed out after 2 s: molly has not booted; rei is off'],
    [[start, command(['mount'])], 'the changes did not take effect within 2 s; still pending: start molly; mount'],
    [[noticeChange('a note'), start], 'the changes did not take effect within 2 s; still pending: start molly'],
    [[noticeChange('a note'), wait('not booted')], 'timed out after 2 s: not booted'],
  ])('that times out reports what is missing', async (changes, message) => {
    expect((await runWait(() => changes, { timeoutMs: 2000 })).error).toMatchObject({
      name: 'StepTimeoutError',
      message,
    });
  });

  test('for a host that no step starts identifies that host', async () => {
    const { error, messages } = await runWait(
      () => {
        throw new NotReadyError('molly');
      },
      { timeoutMs: 2000 },
    );

    expect(messages[0]).toEqual({ message: '', timeoutMs: 2000, atMs: 0 });
    expect(error).toMatchObject({ message: 'the changes did not take effect within 2 s; still pending: molly' });
  });

  test('is skipped in a step without a wait policy', async () => {
    expect(await runWait(() => [start])).toMatchObject({
      error: { name: 'StepTimeoutError' },
      pauses: [],
      repeatedAt: [],
    });
  });

  test('reapplies nothing while only waits are pending, and restarts its timeout after reapplying', async () => {
    const check = (ms: number) => (ms < 8000 ? [booting] : [booting, start]);

    const { repeatedAt, seconds } = await runWait(check, { maxRetries: 1 });

    expect(repeatedAt.map((ms) => Math.floor(ms / 1000))).toEqual([8]);
    expect(seconds).toBeGreaterThanOrEqual(18);
  });

  test('for a VM that must keep running continues while the VM is booting', async () => {
    expect((await runWait((ms) => (ms < 5000 ? [booting] : []), { mustKeepRunning: true })).error).toBeUndefined();
  });

  test('shows the state of its step only after 2 s, because that read takes time', async () => {
    const { messages } = await runWait(() => [booting], { state: async () => 'GRUB' });

    expect(messages.filter(({ atMs, message }) => atMs <= 2000 && message !== 'molly has not booted')).toEqual([]);
    expect(messages.filter(({ atMs, message }) => atMs > 2000 && message !== 'GRUB')).toEqual([]);
    expect(messages.at(-1)).toMatchObject({ message: 'GRUB', timeoutMs: 10_000 });
    expect(messages.at(-1)?.atMs).toBeGreaterThanOrEqual(9000);
  });

  test('continues if the state cannot be read', async () => {
    const state = () => Promise.reject(new LabError('no console'));

    const { error, messages } = await runWait((ms) => (ms < 5000 ? [booting] : []), { state });

    expect(error).toBeUndefined();
    expect(messages.at(-1)).toMatchObject({ message: '', timeoutMs: 10_000 });
  });
});

describe('the pause between two checks', () => {
  test.each([
    [1, 1000],
    [3, 3000],
  ])('at timeout scale %i grows from 50 ms to %i ms', async (timeoutScale, longest) => {
    const { pauses } = await runWait(() => [booting], { timeoutMs: 60_000 }, createWaitContext({}, timeoutScale));

    expect(pauses.slice(0, 5)).toEqual([50, 50, 50, 50, 50]);
    expect(pauses).toEqual(pauses.toSorted((a, b) => a - b));
    expect(pauses.at(-1)).toBe(longest);
  });

  test('soon matches the duration of a slow check, so checks take at most half the time', async () => {
    expect((await runWait(() => [booting], {}, createWaitContext(), 400)).pauses[3]).toBe(400);
  });
});

describe('a wait for an unresponsive host', () => {
  const keepRunningOptions = { waitPolicy: { timeoutMs: 0, hint: '', mustKeepRunning: true } };
  const throwUnreachable = () => {
    throw new UnreachableError('dom0', 'broken pipe');
  };
  const stoppedVm = createFakeStep('start box', [], async () => [start], keepRunningOptions);

  test('fails immediately if the underlying VM is off', async () => {
    const providers = {
      dom0: createThrowingStep('start dom0', [], new UnreachableError('box', 'refused')),
      box: stoppedVm,
    };

    const { error, pauses } = await runWait(throwUnreachable, {}, createWaitContext(providers));

    expect(error).toMatchObject({
      message: expect.stringMatching(/^box is unreachable: its sandbox/),
      hint: 'to restart the sandbox, run: lab up',
    });
    expect(pauses).toEqual([]);
  });

  test.each([
    ['is unrelated', { box: stoppedVm }],
    [
      'is also unreachable',
      { dom0: createThrowingStep('start dom0', [], new UnreachableError('dom0', 'refused'), keepRunningOptions) },
    ],
    [
      'waits for itself',
      { dom0: createThrowingStep('start dom0', [], new NotReadyError('start dom0'), keepRunningOptions) },
    ],
    ['cannot be checked', { dom0: createThrowingStep('start dom0', [], new LabError('no'), keepRunningOptions) }],
  ])('runs until the timeout if the known VM %s', async (_, providers) => {
    const { error, seconds } = await runWait(throwUnreachable, {}, createWaitContext(providers));

    expect(error).toBeInstanceOf(UnreachableError);
    expect(seconds).toBe(10);
  });
});

describe('a guest that was lost', () => {
  const waitingStep = createFakeStep('asker', [], async () => []);
  const waitPolicy = { timeoutMs: 600_000, hint: '' };

  /** @param offMs - how long the guest stays off before its two-minute boot */
  async function simulateRecovery(offMs: number, timeoutScale = 1) {
    const clock = useVirtualClock();
    const powerOnAt = clock.now + offMs;
    const check = async () => {
      if (clock.now < powerOnAt) return [start];
      return clock.now < powerOnAt + 120_000 ? [booting] : [];
    };
    const messages: string[] = [];
    const context = createWaitContext({ molly: createFakeStep('boot', [], check, { waitPolicy }) }, timeoutScale);
    return {
      recovered: await awaitHostRecovery(context, 'molly', waitingStep, (text) => messages.push(text)),
      messages,
    };
  }

  test.each([
    [25_000, 1, true],
    [35_000, 1, false],
    [35_000, 2, true],
  ])('and is off for %i ms at timeout scale %i is awaited: %s', async (offMs, timeoutScale, recovered) => {
    const result = await simulateRecovery(offMs, timeoutScale);

    expect(result.recovered).toBe(recovered);
    expect(result.messages[0]).toBe('lost the connection to molly; waiting for it to come back');
  });

  test('is not awaited by the step that starts it, or if no step can wait for its boot', async () => {
    const boot = createFakeStep('boot', [], async () => [], { waitPolicy });
    const ignoreProgress = () => {};

    expect(await awaitHostRecovery(createWaitContext({ molly: boot }), 'molly', boot, ignoreProgress)).toBe(false);
    expect(
      await awaitHostRecovery(
        createWaitContext({ molly: createFakeStep('boot', [], async () => []) }),
        'molly',
        waitingStep,
        ignoreProgress,
      ),
    ).toBe(false);
    expect(await awaitHostRecovery(createWaitContext(), 'molly', waitingStep, ignoreProgress)).toBe(false);
  });
});

import { setImmediate } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { Journal } from '../../src/engine/journal.ts';
import { executeRun } from '../../src/engine/scheduler.ts';
import { type Change, type FileChange, file, noticeChange } from '../../src/model/change.ts';
import {
  DeclinedError,
  UnmanagedObjectError,
  InterruptedError,
  LabError,
  NotReadyError,
  OwnedByOtherLabError,
  RefusedError,
} from '../../src/model/errors.ts';
import type { Step, Task } from '../../src/model/step.ts';
import {
  createActionStep,
  createEngineHarness,
  createFakeStep,
  createThrowingStep,
  createFakeVerification,
  getStepVerdicts,
} from './harness.ts';
import { useVirtualClock } from './virtual-clock.ts';
import { formatHints } from '../../src/model/hint.ts';

test('a run reports its outline, each step with its duration, and then a summary', async () => {
  const clock = useVirtualClock();
  const first = createFakeStep('first', [], async () => [noticeChange('KVM is missing')]);
  const second = createActionStep('second', [first], () => (clock.now += 1500), { title: 'Do it', on: 'rei' });
  const { options, events } = createEngineHarness([first, second]);
  const info = { id: 'second', chapter: '1', title: 'Do it', host: 'rei' };

  await executeRun(options);

  const steps = [{ id: 'first' }, { ...info, after: ['first'] }];
  expect(events).toMatchObject([
    { event: 'outline', lab: 'test', where: 'test', dryRun: false, chapters: [{ id: '1', title: 'One', steps }] },
    { event: 'started', id: 'first' },
    { event: 'step', id: 'first', verdict: 'met', changes: [noticeChange('KVM is missing')] },
    { event: 'started', ...info },
    { event: 'progress', id: 'second', message: 'second' },
    { event: 'step', ...info, verdict: 'change', changes: [{ message: 'second' }], ms: 1500 },
    { event: 'summary', met: 1, changed: 1, later: 0, failed: 0 },
  ]);
});

test('the journal tracks which steps are running and records the end of the run', async () => {
  const findUnfinishedRun = () => new Journal(journal.path).findUnfinishedRun();
  let duringRun;
  const first = createActionStep('first', []);
  const { options, journal } = createEngineHarness([
    first,
    createActionStep('second', [first], async () => (duringRun = await findUnfinishedRun())),
  ]);
  await journal.begin('lab up');

  await executeRun(options);

  expect(duringRun).toMatchObject({ ids: ['second'] });
  expect(await findUnfinishedRun()).toBeUndefined();
});

test('a step is checked again only if this run has changed a step before it', async () => {
  const checks = { untouched: vi.fn(async () => []), touched: vi.fn(async () => []) };
  // Neither step invalidates the plan: one has nothing to do, and the other does not set the flag.
  const met = createFakeStep('met', [], async () => [], { invalidatesPlan: true });
  const changed = createActionStep('changed', []);
  const between = createFakeStep('between', [changed], async () => []);
  const graph = [
    createFakeStep('untouched', [met, between], checks.untouched),
    createFakeStep('touched', [met, changed], checks.touched),
  ];
  const { options } = createEngineHarness([met, changed, between, ...graph]);
  const clearPlanningCalls = () => Object.values(checks).forEach((check) => check.mockClear());

  await executeRun({ ...options, emit: ({ event }) => event === 'outline' && clearPlanningCalls() });

  expect([checks.untouched.mock.calls.length, checks.touched.mock.calls.length]).toEqual([0, 1]);
});

describe('concurrent steps', () => {
  /**
   * Runs independent steps.
   * @returns the peak number of concurrent steps
   */
  async function measurePeakConcurrency(
    settings: readonly Partial<Step<Task>>[],
    isInterruptible = false,
  ): Promise<number> {
    const { options } = createEngineHarness(
      settings.map((overrides, n) => createActionStep(`s${n}`, [], undefined, overrides)),
    );
    const active = { current: 0, peak: 0 };
    await executeRun({
      ...options,
      interruption: isInterruptible ? { how: 'fail', at: 99 } : undefined,
      emit({ event }) {
        if (event === 'started') active.peak = Math.max(active.peak, ++active.current);
        if (event === 'step') active.current--;
      },
    });
    return active.peak;
  }

  const ungrouped = (count: number) => Array.from({ length: count }, () => ({}));
  const inGroup = (count: number, together: string) => Array.from({ length: count }, () => ({ together }));

  test('are limited to eight', async () => {
    expect(await measurePeakConcurrency(ungrouped(12))).toBe(8);
  });

  test('exceed the limit if they wait for each other', async () => {
    expect(await measurePeakConcurrency([...ungrouped(7), ...inGroup(3, 'cman'), ...inGroup(1, 'other')])).toBe(10);
  });

  test('are limited to those that wait for each other under LAB_INTERRUPT', async () => {
    expect(await measurePeakConcurrency([...inGroup(2, 'cman'), ...inGroup(1, 'other'), ...ungrouped(2)], true)).toBe(
      2,
    );
  });

  test('finish after a failure, but no new step starts', async () => {
    const slow = createActionStep('slow', [], async () => {
      while (steps.length === 0) await setImmediate();
    });
    const { options, steps } = createEngineHarness([
      createThrowingStep('bad', [], new LabError('no')),
      slow,
      createActionStep('next', [slow]),
    ]);

    await executeRun(options);

    expect(getStepVerdicts(steps)).toEqual({ bad: 'failed', slow: 'change', next: 'pending' });
    expect(steps.at(-1)).toMatchObject({ changes: [], ms: 0 });
  });
});

describe('an aborted run', () => {
  test.each([
    [new LabError('the lock was lost'), new LabError('the lock was lost')],
    ['no error of lab', new InterruptedError('interrupted')],
  ])('starts no more steps and ends with the abort reason: %s', async (reason, error) => {
    const controller = new AbortController();
    const first = createActionStep('first', [], () => controller.abort(reason));
    const { options, steps, events } = createEngineHarness([first, createActionStep('second', [first])]);

    await expect(executeRun({ ...options, signal: controller.signal })).rejects.toThrow(error);

    expect(getStepVerdicts(steps)).toEqual({ first: 'change', second: 'pending' });
    expect(events.filter(({ event }) => event === 'started')).toHaveLength(1);
  });

  test('skips a step’s remaining changes without reporting a failure', async () => {
    const controller = new AbortController();
    const changes: Change[] = [
      { is: 'act', message: 'stop', act: async () => controller.abort() },
      file('next', 0o644, ''),
    ];
    const { options, steps, writes } = createEngineHarness([createFakeStep('one', [], async () => changes)]);

    await expect(executeRun({ ...options, signal: controller.signal })).rejects.toThrow(InterruptedError);

    expect(writes).toEqual([]);
    expect(getStepVerdicts(steps)).toEqual({ one: 'pending' });
  });
});

describe('before the first change', () => {
  async function runForVerdicts(...graph: Step[]) {
    const { options, steps } = createEngineHarness(graph);
    await executeRun(options);
    expect(steps).toHaveLength(graph.length);
    return getStepVerdicts(steps);
  }

  test('an unmanaged resource stops the run, even after steps with pending changes', async () => {
    const first = createActionStep('first', []);

    expect(await runForVerdicts(first, createThrowingStep('disk', [first], new UnmanagedObjectError('no')))).toEqual({
      first: 'pending',
      disk: 'failed',
    });
  });

  test('a refusal stops the run if no earlier step can remove its cause', async () => {
    const met = createFakeStep('met', [], async () => []);

    const verdicts = await runForVerdicts(
      createActionStep('other', []),
      met,
      createThrowingStep('disk', [met], new RefusedError('in use')),
    );

    expect(verdicts).toEqual({ other: 'pending', met: 'pending', disk: 'failed' });
  });

  test('a refusal does not stop the run if an earlier step may remove its cause', async () => {
    let isInUse = true;
    const met = createFakeStep('met', [], async () => []);
    const stop = createActionStep('stop', [], () => (isInUse = false));
    const disk = createFakeStep('disk', [met, stop], () =>
      isInUse ? Promise.reject(new RefusedError('in use')) : Promise.resolve([]),
    );

    expect(await runForVerdicts(met, stop, disk)).toEqual({ met: 'met', stop: 'change', disk: 'met' });
  });

  test('only another lab’s resources are reported, because they cause the other errors', async () => {
    const verdicts = await runForVerdicts(
      createThrowingStep('disk', [], new UnmanagedObjectError('no')),
      createThrowingStep('name', [], new OwnedByOtherLabError('no')),
    );

    expect(verdicts).toEqual({ disk: 'pending', name: 'failed' });
  });

  test('there is no prompt unless a change is destructive', async () => {
    const prompt = vi.fn();

    await executeRun({
      ...createEngineHarness([createActionStep('harmless', [])]).options,
      approveDestructive: prompt,
      approveOverwrite: prompt,
    });

    expect(prompt).not.toHaveBeenCalled();
  });
});

/** Creates a step that plans `next()` until the file `done` exists. */
const createPendingStep = (after: readonly Step[], next: () => readonly Change[]) =>
  createFakeStep('risky', after, async ({ host }) =>
    (await host.stat('done')) ? [] : [...next(), file('done', 0o644, '')],
  );

describe('a destructive change', () => {
  const wipe = (destroys: string): Change => ({ is: 'act', message: 'wipe', destroys, act: async () => {} });

  test('in the plan needs one confirmation', async () => {
    const { options, steps } = createEngineHarness([createPendingStep([], () => [wipe('the disk')])]);
    const approveDestructive = vi.fn(async () => {});

    await executeRun({ ...options, approveDestructive });

    expect(approveDestructive.mock.calls).toEqual([[['the disk']]]);
    expect(getStepVerdicts(steps)).toEqual({ risky: 'change' });
  });

  test('needs no prompt if it was approved in advance', async () => {
    expect(
      await executeRun(createEngineHarness([createPendingStep([], () => [wipe('the disk')])]).options),
    ).toMatchObject({ changed: 1 });
  });

  test('that is declined ends the run with nothing changed and nothing to resume', async () => {
    const { options, writes, journal } = createEngineHarness([createPendingStep([], () => [wipe('the disk')])]);
    await journal.begin('lab up');

    await expect(
      executeRun({ ...options, approveDestructive: () => Promise.reject(new DeclinedError('no')) }),
    ).rejects.toThrow(DeclinedError);

    expect(writes).toEqual([]);
    expect(await new Journal(journal.path).findUnfinishedRun()).toBeUndefined();
  });

  test.each([
    [
      false,
      {
        message: 'step "risky" would destroy the key, but this change was not in the plan',
        hint: 'to approve the change, rerun the command with --yes',
      },
    ],
    [true, undefined],
  ])('that appears after the plan needs --yes: %s', async (yes, failure) => {
    const changes = [wipe('the disk')];
    const first = createActionStep('first', [], () => changes.push(wipe('the key')));
    const { options, steps, writes } = createEngineHarness([first, createPendingStep([first], () => changes)]);

    await executeRun({ ...options, yes });

    expect(formatHints(steps[1])).toMatchObject(failure ? { failure } : { verdict: 'change' });
    expect(writes).toEqual(yes ? ['done'] : []);
  });

  test('that appears when a step repeats its changes needs --yes too', async () => {
    const files = new Map<string, string>();
    const plan = async () => [files.has('config') ? wipe('the key') : file('config', 0o644, '')];
    const { options, steps } = createEngineHarness(
      [createFakeStep('repeated', [], plan, { waitPolicy: { timeoutMs: 0, maxRetries: 1 } })],
      files,
    );

    await executeRun({ ...options, yes: false });

    expect(formatHints(steps[0])).toMatchObject({
      failure: { hint: 'to approve the change, rerun the command with --yes' },
    });
  });
});

describe('a manually edited file', () => {
  const edited = (backup: string): FileChange => ({
    ...file('hosts', 0o644, ''),
    manualEdit: { file: 'molly:hosts', backup },
  });

  test.each([
    ['declines', async () => false],
    ['cannot be prompted', undefined],
  ])('stops the whole run if the user %s', async (_, approveOverwrite) => {
    const { options, steps, writes } = createEngineHarness([
      createActionStep('other', []),
      createPendingStep([], () => [edited('hosts.1')]),
    ]);

    await executeRun({ ...options, approveOverwrite });

    expect(getStepVerdicts(steps)).toEqual({ other: 'pending', risky: 'failed' });
    expect(steps[0]?.failure?.message).toBe('molly:hosts has been modified since lab last wrote it');
    expect(formatHints(steps[0]?.failure?.hint)).toContain('keep a backup at hosts.1');
    expect(writes).toEqual([]);
  });

  test('is overwritten after one prompt', async () => {
    const { options, writes } = createEngineHarness([createPendingStep([], () => [edited('hosts.1')])]);
    const approveOverwrite = vi.fn(async () => true);

    await executeRun({ ...options, approveOverwrite });

    expect(approveOverwrite.mock.calls).toEqual([[[edited('hosts.1')]]]);
    expect(writes).toContain('hosts');
  });

  test.each([true, false])('needs a new confirmation after another edit: %s', async (approves) => {
    let backup = 'hosts.1';
    const editor = createActionStep('editor', [], () => (backup = 'hosts.2'));
    const { options, writes } = createEngineHarness([editor, createPendingStep([editor], () => [edited(backup)])]);
    const approveOverwrite = vi.fn(async () => approves).mockResolvedValueOnce(true);

    await executeRun({ ...options, approveOverwrite });

    expect(approveOverwrite).toHaveBeenLastCalledWith([edited('hosts.2')]);
    expect(writes.includes('hosts')).toBe(approves);
  });

  test('is kept if it was edited after planning and the user cannot be prompted', async () => {
    const changes: Change[] = [];
    const editor = createActionStep('editor', [], () => changes.push(edited('hosts.1')));
    const { options, steps } = createEngineHarness([editor, createPendingStep([editor], () => changes)]);

    await executeRun(options);

    expect(steps[1]?.failure?.message).toContain('has been modified since lab last wrote it');
  });
});

describe('a failure report', () => {
  async function getReportedFailure(error: unknown) {
    const { options, steps } = createEngineHarness([
      createFakeVerification({
        run: async () => {
          throw error;
        },
      }),
    ]);
    await executeRun(options);
    return steps[0]?.failure;
  }

  test('includes the top five stack frames only for a bug', async () => {
    const stack = ['TypeError: bug', 'at a', 'at b', 'at c', 'at d', 'at e', 'at f'];

    const bug = await getReportedFailure(Object.assign(new TypeError('bug'), { stack: stack.join('\n') }));

    expect(bug).toEqual({ name: 'TypeError', message: 'bug', detail: ['at a', 'at b', 'at c', 'at d', 'at e'] });
    expect(formatHints(await getReportedFailure(new LabError('full', 'make room')))).toEqual({
      name: 'LabError',
      message: 'full',
      hint: 'make room',
    });
  });

  test('copes with whatever is thrown', async () => {
    expect(await getReportedFailure('a text')).toEqual({ name: 'Error', message: 'a text' });
    expect(await getReportedFailure(Object.assign(new Error('bare'), { stack: undefined }))).toMatchObject({
      message: 'bare',
    });
  });

  test.each<[LabError, true | undefined]>([
    [new RefusedError('in use', 'lab down'), true],
    [new NotReadyError('boot', 'molly is off', 'lab up'), true],
    [new RefusedError('in use'), undefined],
  ])('indicates whether the user must follow a hint before retrying: %s', async (error, permanent) => {
    expect((await getReportedFailure(error))?.permanent).toBe(permanent);
  });
});

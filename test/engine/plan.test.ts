import { describe, expect, test, vi } from 'vitest';
import { executeDryRun } from '../../src/engine/scheduler.ts';
import { command, file, noticeChange, decodeText, wait } from '../../src/model/change.ts';
import { LabError, NotReadyError } from '../../src/model/errors.ts';
import type { Step, Task } from '../../src/model/step.ts';
import {
  createActionStep,
  passingEvidence,
  createEngineHarness,
  createFakeStep,
  createThrowingStep,
  createFakeVerification,
  getStepVerdicts,
} from './harness.ts';

/** A step on a host that needs a file there. */
const createFileStep = (path: string, on: string, after: readonly Step[], overrides: Partial<Step<Task>> = {}) =>
  createFakeStep(path, after, async ({ host }) => ((await host.stat(path)) ? [] : [file(path, 0o644, '')]), {
    on,
    ...overrides,
  });

test.each([
  ['nothing', [], 'met'],
  ['only a notice', [noticeChange('KVM is missing')], 'met'],
  ['a wait', [wait('molly has not booted')], 'change'],
  ['a notice and a command', [noticeChange('KVM is missing'), command(['true'])], 'change'],
  ['a command with a notice', [command(['true'], { notice: 'molly restarts' })], 'change'],
])('plans a step whose check returns %s', async (_, changes, verdict) => {
  const { options, steps } = createEngineHarness([createFakeStep('one', [], async () => changes)]);

  await executeDryRun(options);

  expect(steps).toMatchObject([{ verdict, changes, failure: undefined, waitsFor: undefined }]);
});

test('a dry run reports a failed check and continues', async () => {
  const { options, steps, events } = createEngineHarness([
    createThrowingStep('bad', [], new LabError('no space')),
    createActionStep('good', []),
  ]);

  const summary = await executeDryRun(options);

  expect(steps[0]).toMatchObject({ verdict: 'failed', failure: { message: 'no space' }, changes: [] });
  expect(summary).toEqual({ event: 'summary', met: 0, changed: 1, later: 0, failed: 1 });
  expect(events[0]).toMatchObject({ event: 'outline', dryRun: true });
});

test('a step is checked only once, unless a step before it has something to do', async () => {
  const met = vi.fn(async () => []);
  const changing = vi.fn(async () => [command(['true'])]);
  const afterBoth = vi.fn(async () => []);
  const first = createFakeStep('met', [], met);
  const second = createFakeStep('changing', [first], changing);

  await executeDryRun(
    createEngineHarness([first, second, createFakeStep('behind both', [first, second], afterBoth)]).options,
  );

  expect([met, changing, afterBoth].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 2]);
});

test('a check that cannot read yet is retried with the files planned by earlier steps', async () => {
  const key = createFileStep('key', 'dom0', []);
  const user = createFakeStep('user', [], async ({ host }) => {
    if (!(await host.stat('key'))) throw new NotReadyError('key');
    return [];
  });
  const { options, steps } = createEngineHarness([key, user]);

  await executeDryRun(options);

  expect(getStepVerdicts(steps)).toEqual({ key: 'change', user: 'met' });
});

test('later steps see a planned file on its target host', async () => {
  const writer = createFakeStep('writer', [], async () => [{ ...file('key', 0o600, 'secret'), on: 'rei' }]);
  const found: Record<string, string | undefined> = {};
  const reader = createFakeStep('reader', [writer], async ({ on }) => {
    for (const name of ['dom0', 'rei']) found[name] = decodeText(await on(name).readFile('key'));
    return [];
  });

  await executeDryRun(createEngineHarness([writer, reader]).options);

  expect(found).toEqual({ dom0: undefined, rei: 'secret' });
});

test.each([
  ['is off', [], 'pending'],
  ['is running', ['boot'], 'met'],
])(
  'a step in a guest that %s (files: %j) has verdict %s, even if it precedes the boot',
  async (_, extraFiles, verdict) => {
    const graph = [createFileStep('early', 'molly', []), createFileStep('boot', 'dom0', [], { provides: 'molly' })];
    const { options, steps } = createEngineHarness(graph, new Map(['early', ...extraFiles].map((path) => [path, ''])));

    await executeDryRun(options);

    expect(steps[0]?.verdict).toBe(verdict);
  },
);

describe('a verification', () => {
  test.each([
    ['never ran', undefined, 'change'],
    ['failed', { ...passingEvidence, passed: false }, 'change'],
    ['passed', passingEvidence, 'met'],
  ])('that %s', async (_, evidence, verdict) => {
    const fence = createFakeVerification();
    const { options, steps, journal } = createEngineHarness([fence]);
    if (evidence) await journal.add({ is: 'evidence', id: fence.id, basis: 'the key', evidence });

    await executeDryRun(options);

    expect(steps).toMatchObject([{ verdict, changes: verdict === 'met' ? [] : fence.changes }]);
  });

  test('shows its commands even if its host is not running yet', async () => {
    const fence = createFakeVerification({ basis: () => Promise.reject(new NotReadyError('boot')) });
    const { options, steps } = createEngineHarness([fence]);

    await executeDryRun(options);

    expect(steps).toMatchObject([{ verdict: 'pending', waitsFor: 'boot', changes: fence.changes }]);
  });
});

describe('on a host that does not exist yet', () => {
  const expectedChanges = [command(['install'])];

  /** Plans a step on the new host `box`, whose simulation contains the `installed` files. */
  async function planOnNewHost(check: Step<Task>['plan'], installed?: readonly string[]) {
    const graph = [
      createActionStep('start box', [], undefined, { provides: 'box' }),
      createActionStep('boot molly', [], undefined, { provides: 'molly' }),
      createFakeStep('dom0 runs', [], async () => [], { provides: 'dom0' }),
      createFakeStep('inside', [], check, { on: 'box', expectedChanges }),
    ];
    const { options, steps } = createEngineHarness(graph);
    const simulatedHosts =
      installed && createEngineHarness([], new Map(installed.map((path) => [path, '']))).options.hosts;
    await executeDryRun({ ...options, simulateHost: (host) => (host === 'box' ? simulatedHosts : undefined) });
    return steps.at(-1);
  }

  const needsConfig: Step<Task>['plan'] = async ({ host }) =>
    (await host.stat('config')) ? [] : [command(['configure'])];

  test('the plan shows the changes that a simulation of the host needs', async () => {
    expect(await planOnNewHost(needsConfig, [])).toMatchObject({
      verdict: 'pending',
      changes: [command(['configure'])],
    });
  });

  test('the plan shows the expected changes if no simulation finds any', async () => {
    expect(await planOnNewHost(needsConfig)).toMatchObject({ verdict: 'pending', changes: expectedChanges });
    expect(await planOnNewHost(needsConfig, ['config'])).toMatchObject({
      verdict: 'pending',
      changes: expectedChanges,
    });
  });

  test.each([
    ['dom0', [command(['configure'])]],
    ['molly', expectedChanges],
  ])('a simulated check can read only running hosts: %s', async (other, changes) => {
    const check: Step<Task>['plan'] = async (readers) => {
      await readers.on(other).stat('anything');
      return needsConfig(readers);
    };

    expect(await planOnNewHost(check, [])).toMatchObject({ changes });
  });

  test('a step that needs no read keeps its own changes', async () => {
    let checks = 0;
    const check = async () => [command(['echo', String(++checks)])];

    expect(await planOnNewHost(check, [])).toMatchObject({ verdict: 'change', changes: [command(['echo', '1'])] });
  });
});

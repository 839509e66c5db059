import { expect, test, vi } from 'vitest';
import type { StepAssessment } from '../../src/engine/plan.ts';
import { addDryRunPreview } from '../../src/engine/preview.ts';
import { command } from '../../src/model/change.ts';
import { NotReadyError } from '../../src/model/errors.ts';
import type { Host } from '../../src/model/host.ts';
import type { Task } from '../../src/model/step.ts';
import { buildIsolatedArgv } from '../../src/util/isolated.ts';
import { createEngineHarness, createFakeStep, createFakeVerification } from './harness.ts';

const planned = command(['planned']);
const previewed = command(['previewed']);
const predicted = command(['predicted']);
const met: StepAssessment = { is: 'met', changes: [] };
const change: StepAssessment = { is: 'change', changes: [planned] };
const pending: StepAssessment = { is: 'pending', waitsFor: 'molly', message: 'molly is off', changes: [planned] };
const bothHooks = { preview: async () => [previewed], predictChanges: async () => [predicted] };

function addPreview(assessment: StepAssessment, hooks: Partial<Task>, host: Partial<Host> = {}) {
  const step = createFakeStep('step', [], async () => [], hooks);
  return addDryRunPreview(step, assessment, { host: () => host as Host }, async () => {});
}

test.for<[string, StepAssessment, StepAssessment]>([
  ['appends the preview to a pending step’s changes', change, { ...change, changes: [planned, previewed] }],
  ['replaces a pending step’s changes with the prediction', pending, { ...pending, changes: [predicted] }],
  ['leaves an up-to-date step alone', met, met],
])('a dry run %s', async ([, assessment, expected]) => {
  expect(await addPreview(assessment, bothHooks)).toEqual(expected);
});

test.for([change, pending])('a step without hooks keeps its assessment: $is', async (assessment) => {
  expect(await addPreview(assessment, {})).toBe(assessment);
});

test('a verification has no preview', async () => {
  const { hosts } = createEngineHarness([]).options;

  expect(await addDryRunPreview(createFakeVerification(), change, hosts, async () => {})).toBe(change);
});

test('a preview can read from the host and run isolated commands', async () => {
  const run = vi.fn<Host['run']>();
  const preview: Task['preview'] = async ({ host }, runIsolated) => {
    await runIsolated(['apt-get', 'update'], String(await host.readFile('/sources')));
    return [];
  };

  await addPreview(change, { preview }, { run, readFile: async () => Buffer.from('deb') });

  expect(run.mock.calls).toEqual([[buildIsolatedArgv(['apt-get', 'update']), { input: 'deb', timeoutMs: 600_000 }]]);
});

test.for<[string, StepAssessment, Error, boolean]>([
  ['a prediction may find its host not ready', pending, new NotReadyError('molly'), false],
  ['any other error in a prediction fails the step', pending, new Error('bug'), true],
  ['any error in a preview fails the step', change, new NotReadyError('molly'), true],
])('%s', async ([, assessment, error, fails]) => {
  const reject = () => Promise.reject(error);

  expect(await addPreview(assessment, { preview: reject, predictChanges: reject })).toEqual(
    fails ? { is: 'failed', error, changes: [] } : assessment,
  );
});

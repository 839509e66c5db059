import { expect, test, vi } from 'vitest';
import { executeRun } from '../../src/engine/scheduler.ts';
import { type Change, file } from '../../src/model/change.ts';
import { InterruptedError, LabError, UnreachableError } from '../../src/model/errors.ts';
import { createActionStep, createEngineHarness, createThrowingStep } from './harness.ts';

/* A step's `cleanUp` removes what a failed attempt has left behind. */

const cleanUp = [file('cleaned', 0o644, '')];

const createFailingStep = (error: Error, changes: readonly Change[] = cleanUp) =>
  createActionStep('copy', [], () => Promise.reject(error), { cleanUp: changes });

test('a failed step is cleaned up, on its own host unless a change specifies another', async () => {
  const changes = [...cleanUp, { ...file('other', 0o644, ''), on: 'rei' }];
  const { options, steps, writes } = createEngineHarness([createFailingStep(new LabError('full'), changes)]);
  const host = vi.spyOn(options.hosts, 'host');

  await executeRun(options);

  expect(steps[0]?.failure?.message).toBe('full');
  expect(writes).toEqual(['cleaned', 'other']);
  expect(host.mock.calls.slice(-2)).toEqual([['dom0'], ['rei']]);
});

test('a failed cleanup is reported after the step’s own error', async () => {
  const remove: Change = { is: 'act', message: 'remove', act: () => Promise.reject(new LabError('read-only')) };
  const { options, steps } = createEngineHarness([createFailingStep(new LabError('full'), [remove])]);

  await executeRun(options);

  expect(steps[0]?.failure?.message).toBe('full\ncleanup also failed: read-only');
});

test.each([
  ['succeeded', createActionStep('copy', [], undefined, { cleanUp })],
  ['failed before its first change', createThrowingStep('copy', [], new LabError('unreadable'), { cleanUp })],
  ['lost its host', createFailingStep(new UnreachableError('dom0', 'broken pipe'))],
])('a step that %s is not cleaned up', async (_, step) => {
  const { options, writes } = createEngineHarness([step]);

  await executeRun(options);

  expect(writes).toEqual([]);
});

test.each([
  ['is cleaned up after Ctrl-C', new InterruptedError('interrupted'), ['cleaned']],
  ['is left alone once the lock is lost, as another run may own its files', new LabError('lost the lock'), []],
])('a failed step %s', async (_, reason, expected) => {
  const controller = new AbortController();
  const act = () => {
    controller.abort(reason);
    throw new LabError('stopped');
  };
  const { options, writes } = createEngineHarness([createActionStep('copy', [], act, { cleanUp })]);

  await expect(executeRun({ ...options, signal: controller.signal })).rejects.toThrow(reason.message);

  expect(writes).toEqual(expected);
});

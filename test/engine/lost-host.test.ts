import { beforeEach, expect, test } from 'vitest';
import { executeRun } from '../../src/engine/scheduler.ts';
import { command, file, wait } from '../../src/model/change.ts';
import { NotReadyError, UnreachableError } from '../../src/model/errors.ts';
import { createEngineHarness, createFakeStep } from './harness.ts';
import { useVirtualClock } from './virtual-clock.ts';

/* Hosts that become unreachable while a step is waiting or applying changes. */

beforeEach(() => void useVirtualClock());

/** Describes a step that starts a VM which must keep running. */
const keepRunningOptions = { provides: 'dom0', waitPolicy: { timeoutMs: 300, hint: '', mustKeepRunning: true } };

test.each([
  [true, 'has stopped', /^dom0 is unreachable: its sandbox is no longer running/],
  [true, 'is still booting', /^timed out after \d+ s: it has not booted/],
  [false, 'has stopped', /^cannot reach dom0/],
])(
  'dom0 is lost during a wait; must keep running: %s; its VM %s',
  async (mustKeepRunning, vmState, expectedMessage) => {
    const files = new Map<string, string>();
    let lost = false;
    const vm = createFakeStep(
      'machine',
      [],
      async () => {
        if (!lost) return [];
        return vmState === 'is still booting' ? [wait('it has not booted')] : [file('power', 0o644, '')];
      },
      mustKeepRunning ? keepRunningOptions : { provides: 'dom0' },
    );
    const boot = createFakeStep(
      'boot',
      [vm],
      async () => {
        if (!files.has('started')) return [file('started', 0o644, '')];
        lost = true;
        throw new UnreachableError('dom0', 'broken pipe');
      },
      { waitPolicy: { timeoutMs: 300, hint: '' } },
    );
    const { options, steps } = createEngineHarness([vm, boot], files);
    await executeRun(options);
    expect(steps.at(-1)).toMatchObject({
      id: 'boot',
      verdict: 'failed',
      failure: { message: expect.stringMatching(expectedMessage) },
    });
  },
);

test.each(['machine', 'guest'])(
  'a wait in a guest is aborted when the VM is gone, even if it only sees that %s is still missing',
  async (missingStep) => {
    const files = new Map<string, string>();
    let lost = false;
    const vm = createFakeStep('machine', [], async () => (lost ? [file('power', 0o644, '')] : []), keepRunningOptions);
    const guest = createFakeStep(
      'guest',
      [vm],
      async () => {
        if (lost) throw new NotReadyError('machine');
        return [];
      },
      { provides: 'molly' },
    );
    const start = createFakeStep(
      'start',
      [guest],
      async () => {
        if (!files.has('started')) return [file('started', 0o644, '')];
        lost = true;
        throw new NotReadyError(missingStep);
      },
      { on: 'molly', waitPolicy: { timeoutMs: 60_000, hint: '' } },
    );
    const { options, steps } = createEngineHarness([vm, guest, start], files);
    await executeRun(options);
    expect(steps.at(-1)).toMatchObject({
      id: 'start',
      verdict: 'failed',
      failure: { message: expect.stringMatching(/^dom0 is unreachable: its sandbox is no longer running/) },
    });
  },
);

/** Simulates a guest that is fenced mid-step, given its state at each boot check and the number of disconnects. */
async function simulateFencedGuest(
  bootStates: readonly ('off' | 'booting' | 'on')[],
  disconnects: number,
  timeoutScale = 1,
) {
  const files = new Map([['started', 'started']]);
  let disconnectCount = 0;
  let readCount = 0;
  const boot = createFakeStep(
    'boot',
    [],
    async () => {
      const state = disconnectCount === 0 ? 'on' : (bootStates[readCount++] ?? bootStates.at(-1));
      if (state === 'off') return [command(['start'])];
      return state === 'booting' ? [wait('molly has not booted')] : [];
    },
    { provides: 'molly', waitPolicy: { timeoutMs: 30_000, hint: 'watch it boot' } },
  );
  const inside = createFakeStep(
    'inside',
    [boot],
    async () => {
      if (disconnectCount < disconnects && files.has('asked')) {
        disconnectCount++;
        throw new UnreachableError('molly', 'No route to host');
      }
      files.set('asked', '');
      return files.has('inside') ? [] : [file('inside', 0o644, '')];
    },
    { on: 'molly' },
  );
  const { options, steps } = createEngineHarness([boot, inside], files);
  await executeRun({ ...options, timeoutScale: async () => timeoutScale });
  return steps.at(-1);
}

test('a step whose guest is fenced waits for the guest and starts over', async () => {
  expect(await simulateFencedGuest(['off', 'booting', 'booting', 'on'], 1)).toMatchObject({
    id: 'inside',
    verdict: 'change',
  });
  expect(await simulateFencedGuest(['on'], 1)).toMatchObject({ id: 'inside', verdict: 'change' });
});

test.each([
  ['stays powered off', ['off'], 1, /^cannot reach molly: No route to host/],
  ['keeps disconnecting', ['on'], 9, /^cannot reach molly: No route to host/],
  ['does not boot', ['booting'], 1, /^timed out after \d+ s: molly has not booted$/],
] as const)('a guest that %s is an error', async (_, bootStates, disconnects, expectedMessage) => {
  const failure = { message: expect.stringMatching(expectedMessage) };
  expect(await simulateFencedGuest(bootStates, disconnects, 0.01)).toMatchObject({
    id: 'inside',
    verdict: 'failed',
    failure,
  });
});

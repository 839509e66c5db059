import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as labNotFound from '../../../src/labs/lab-not-found.ts';
import * as drivers from '../../../src/drivers/index.ts';
import { endFaults } from '../../../src/experiment/faults/end.ts';
import * as faults from '../../../src/experiment/faults/inject.ts';
import { InterruptedError } from '../../../src/model/errors.ts';
import type { LabContext } from '../../../src/labs/context.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Starts `endFaults` on a lab with one guest, which does not finish booting until the test says so. */
function startEnding(stateBefore: string, stateAfter: string, signal?: AbortSignal) {
  const molly = { state: stateBefore, hasBooted: false };
  const hypervisor = { readState: () => Promise.resolve(molly.state) };
  vi.spyOn(drivers, 'getDrivers').mockReturnValue({ hypervisor } as never);
  vi.spyOn(labNotFound, 'assertLabExists').mockResolvedValue(undefined);
  vi.spyOn(faults, 'clearAllFaults').mockImplementation(() => {
    molly.state = stateAfter;
    return Promise.resolve(['a fault']);
  });
  const host = () => ({ read: () => Promise.resolve({ stdout: molly.hasBooted ? 'running\n' : 'starting\n' }) });
  const context = { lab: { guests: [{ name: 'molly', host: 'host' }] }, hosts: { host }, session: { signal } };
  const onEnd = vi.fn();
  endFaults(context as unknown as LabContext).then(onEnd, onEnd);
  return { molly, onEnd };
}

test('waits until a guest that it has powered on has booted', async () => {
  const { molly, onEnd } = startEnding('shut off', 'running');
  await vi.advanceTimersByTimeAsync(60_000);
  expect(onEnd).not.toHaveBeenCalled();

  molly.hasBooted = true;
  await vi.advanceTimersByTimeAsync(5000);

  expect(onEnd).toHaveBeenCalledWith(['a fault']);
});

test.for(['shut off', 'running'])('does not wait for a guest that was and still is %s', async (state) => {
  const { onEnd } = startEnding(state, state);

  await vi.advanceTimersByTimeAsync(0);

  expect(onEnd).toHaveBeenCalledWith(['a fault']);
});

test('stops waiting for a guest that is fenced while it boots', async () => {
  const { molly, onEnd } = startEnding('shut off', 'running');
  await vi.advanceTimersByTimeAsync(5000);

  molly.state = 'shut off';
  await vi.advanceTimersByTimeAsync(5000);

  expect(onEnd).toHaveBeenCalledWith(['a fault']);
});

test('fails if the guest never boots', async () => {
  const { onEnd } = startEnding('shut off', 'running');

  await vi.advanceTimersByTimeAsync(610_000);

  const message = 'the faults are cleared, but molly has not booted';
  expect(onEnd).toHaveBeenCalledWith(expect.objectContaining({ message }));
});

test('stops waiting on Ctrl-C', async () => {
  const interruption = new AbortController();
  const { onEnd } = startEnding('shut off', 'running', interruption.signal);
  await vi.advanceTimersByTimeAsync(5000);

  interruption.abort();
  await vi.advanceTimersByTimeAsync(5000);

  expect(onEnd).toHaveBeenCalledWith(expect.any(InterruptedError));
});

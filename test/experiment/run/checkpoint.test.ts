import { expect, onTestFinished, test, vi } from 'vitest';
import { LabCheckpoint } from '../../../src/experiment/run/checkpoint.ts';
import { SavedState, UnhealthyAfterRestoreError } from '../../../src/experiment/run/saved-state.ts';
import { HistoryRecorder } from '../../../src/experiment/run/history-recorder.ts';
import { LabError } from '../../../src/model/errors.ts';
import type { ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';
import { places } from '../../../src/places/index.ts';

test.for<{ outcome: string; error?: LabError; wasHealthy: boolean; message?: string; isRemoved: boolean }>([
  { outcome: 'succeeds', error: undefined, wasHealthy: true, message: undefined, isRemoved: true },
  {
    outcome: 'leaves a broken cluster',
    error: new UnhealthyAfterRestoreError('no web'),
    wasHealthy: true,
    message: 'no web; fix the cause, then run: lab up',
    isRemoved: true,
  },
  {
    outcome: 'fails as lab up did',
    error: new UnhealthyAfterRestoreError('no web'),
    wasHealthy: false,
    message: undefined,
    isRemoved: true,
  },
  {
    outcome: 'fails',
    error: new LabError('disk full'),
    wasHealthy: true,
    message: 'disk full; to retry, run: lab snapshot restore check-1',
    isRemoved: false,
  },
])(
  'after a restore that $outcome, the snapshot is removed: $isRemoved',
  async ({ error, wasHealthy, message, isRemoved }) => {
    const saved = new SavedState({ places }, 'check-1');
    const checkpoint = new LabCheckpoint({ forCleanup: () => ({}) } as unknown as ClusterUnderTest, saved);
    vi.spyOn(checkpoint, 'restore').mockImplementation(() => (error ? Promise.reject(error) : Promise.resolve()));
    const remove = vi.spyOn(saved, 'remove').mockResolvedValue();

    expect(await checkpoint.restoreAndRemove(wasHealthy)).toBe(message);

    expect(remove).toHaveBeenCalledTimes(isRemoved ? 1 : 0);
  },
);

const usualPause = { hasOwnKernel: false, wasHealthy: true, recovers: true, before: [], after: ['db'] };

test.for([
  { ...usualPause, when: 'a resource failed', waits: true, clears: true },
  { ...usualPause, when: 'no resource failed', after: [], waits: true, clears: false },
  { ...usualPause, when: 'a failure predates the run', before: ['db'], waits: true, clears: false },
  { ...usualPause, when: 'the cluster does not recover', recovers: false, waits: true, clears: false },
  { ...usualPause, when: 'the cluster was unhealthy', wasHealthy: false, waits: false, clears: false },
  { ...usualPause, when: 'the guests are VMs', hasOwnKernel: true, waits: false, clears: false },
])('after the pause, if $when, lab waits: $waits, and clears failures: $clears', async (given) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const wait = vi.spyOn(HistoryRecorder.prototype, 'waitUntilHealthy').mockResolvedValue(given.recovers);
  const sample = { reported: { failed: given.after } } as unknown as HistoryRecorder['lastSample'];
  vi.spyOn(HistoryRecorder.prototype, 'lastSample', 'get').mockReturnValue(sample);
  const run = vi.fn(() => Promise.resolve({ ending: 'exited', code: 0, stdout: '', stderr: '' }));
  const tested = {
    context: { lab: { guestCapabilities: { hasOwnKernel: given.hasOwnKernel }, cluster: {} } },
    inspection: { cleanUp: ['crm_resource', '--cleanup'] },
    initialView: { failed: given.before },
    observer: { addresses: [], endpoints: [] },
    running: [],
    firstNode: { run },
  } as unknown as ClusterUnderTest;

  await new LabCheckpoint(
    tested,
    new SavedState({ places }, 'check-1'),
    given.wasHealthy,
    4000,
  ).awaitRecoveryFromPause();

  expect(wait.mock.calls).toEqual(given.waits ? [[{ steadyMs: 8000 }]] : []);
  expect(run).toHaveBeenCalledTimes(given.clears ? 1 : 0);
});

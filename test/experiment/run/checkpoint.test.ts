import { expect, test, vi } from 'vitest';
import { UnhealthyAfterRestoreError, LabCheckpoint } from '../../../src/experiment/run/checkpoint.ts';
import { LabError } from '../../../src/model/errors.ts';
import { type ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';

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
    const checkpoint = new LabCheckpoint({ forCleanup: () => ({}) } as unknown as ClusterUnderTest, 'check-1');
    vi.spyOn(checkpoint, 'restore').mockImplementation(() => (error ? Promise.reject(error) : Promise.resolve()));
    const remove = vi.spyOn(checkpoint, 'remove').mockResolvedValue();

    expect(await checkpoint.restoreAndRemove(wasHealthy)).toBe(message);

    expect(remove).toHaveBeenCalledTimes(isRemoved ? 1 : 0);
  },
);

import { expect, test } from 'vitest';
import { planSuiteSnapshot } from '../../../src/experiment/test-runner/suite-snapshot.ts';

test('however often the tests run, only what they left behind is deleted', () => {
  let snapshots = ['mine', 'between-tests-mine'];

  for (let run = 0; run < 20; run++) {
    const plan = planSuiteSnapshot(String(run).padStart(8, '0'), run % 10 !== 0, snapshots);
    snapshots = [...snapshots.filter((name) => !plan?.outdated.some((old) => old === name)), plan?.name ?? ''];
  }

  const lastFive = [15, 16, 17, 18, 19].map((run) => `between-tests-000000${run}`);
  expect(snapshots).toEqual([
    'mine',
    'between-tests-mine',
    'before-tests-00000000',
    'before-tests-00000010',
    ...lastFive,
  ]);
});

test('a suite is saved only once', () => {
  expect(planSuiteSnapshot('0000000a', true, ['before-tests-0000000a'])).toBeUndefined();
});

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FaultyLab } from '../real/faulty/faulty-lab.ts';
import { soakSize } from '../soak.ts';

/* `lab check` raises no false alarm. */

const rounds = Array.from({ length: soakSize(1, 10) }, (_, n) => n + 1);

describe.each(['web', 'db'] as const)('the right agent of %s', (resource) => {
  const lab = new FaultyLab(`right-${resource}`, resource);
  beforeAll(() => lab.must('up'));
  afterAll(() => lab.must('destroy', '--yes'));

  test.for(rounds)('passes each situation in round %i', async () => {
    const { exitCode, all, findings, results } = await lab.check();

    expect(findings, all).toEqual([]);
    expect(results.length).toBeGreaterThanOrEqual(22);
    expect(exitCode, all).toBe(0);
  });
});

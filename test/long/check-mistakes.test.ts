import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FaultyLab } from '../real/faulty/faulty-lab.ts';
import { ofDb, ofWeb } from '../real/faulty/mistakes.ts';

/* `lab check` names each mistake that the agent `faulty` can make. */

describe.each([
  { resource: 'web', mistakes: ofWeb },
  { resource: 'db', mistakes: ofDb },
] as const)('the agent of $resource', ({ resource, mistakes }) => {
  const lab = new FaultyLab(`wrong-${resource}`, resource);
  beforeAll(() => lab.must('up'));
  afterAll(() => lab.must('destroy', '--yes'));

  test.for(mistakes)('with the mistake %s, the situation %s has %s', async ([mistake, situation, verdict, says]) => {
    await lab.plant(mistake);

    const { exitCode, all, results } = await lab.check('--only', situation);

    expect(results, all).toMatchObject([{ situation, verdict, says: expect.stringMatching(says) as string }]);
    expect(exitCode).toBe(verdict === 'failed' ? 1 : 0);
  });
});

// Pacemaker itself runs into these mistakes, and remembers them. So each gets a new lab.
describe('a mistake that shows only in the cluster', () => {
  test.for([
    // pgsql, a50c254e2
    ['probe-needs-data', /probe returned 2 .*"the data is not mounted"/],
    // Route, 588ce0a32
    ['probe-and-stop-need-device', /probe returned 1 .*"there is no such device"/],
  ] as const)('%s is named, although lab up fails', async ([mistake, says], { onTestFinished }) => {
    const lab = new FaultyLab('wrong-probe', 'web');
    onTestFinished(async () => {
      await lab.must('destroy', '--yes');
    });
    await lab.must('up');
    const holder = await lab.must('wait', 'web');
    await lab.sh(holder, 'touch /etc/faulty-device');
    await lab.plant(mistake);
    await lab.sh(holder, 'crm_resource --refresh');

    const { exitCode, all, findings } = await lab.check('--only', 'never-ran');

    expect(findings, all).toContainEqual(expect.stringMatching(says));
    expect(exitCode).toBe(1);
  });

  // anything, 2d40b2cc2
  test('a start that needs a directory below /run fails on the way back', async ({ onTestFinished }) => {
    const lab = new FaultyLab('wrong-boot', 'web');
    onTestFinished(async () => {
      await lab.must('destroy', '--yes');
    });
    await lab.must('up');
    await lab.must('ssh', '--all', '--', 'mkdir -p /run/web');
    await lab.plant('no-run-directory');

    const { exitCode, all, findings } = await lab.check('--only', 'power,way-back');

    expect(findings, all).toEqual([expect.stringMatching(/^failed way-back: .*start failed.*Directory nonexistent/)]);
    expect(exitCode).toBe(1);
  });
});

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { isFullSoak } from '../../soak.ts';
import { FaultyLab } from './faulty/faulty-lab.ts';
import { ofDb, ofWeb } from './faulty/mistakes.ts';

/*
 * `lab check` and `lab fault random` name each mistake that the agent `faulty` can make.
 * check.test.ts has the sample of these mistakes.
 */

const agents = [
  { resource: 'web', mistakes: ofWeb },
  { resource: 'db', mistakes: ofDb },
] as const;

describe.runIf(isFullSoak).each(agents)('the agent of $resource', ({ resource, mistakes }) => {
  const lab = new FaultyLab(`wrong-${resource}`, resource);
  beforeAll(() => lab.must('up'));
  afterAll(() => lab.must('destroy', '--yes'));

  // check.test.ts has the right agent of `web`.
  test.runIf(resource === 'db')('passes without a mistake', async () => {
    const { exitCode, all, findings, results } = await lab.check();

    expect(findings, all).toEqual([]);
    expect(results).not.toEqual([]);
    expect(exitCode, all).toBe(0);
  });

  test.for([...mistakes])(
    'with the mistake %s, the situation %s has %s',
    async ([mistake, situation, verdict, says]) => {
      await lab.plant(mistake);

      // Each run begins with `at-first`.
      const { exitCode, all, results } = await lab.check('--only', situation === 'at-first' ? 'start-stop' : situation);

      expect(results, all).toMatchObject([{ situation, verdict, says: expect.stringMatching(says) as string }]);
      expect(exitCode).toBe(verdict === 'failed' ? 1 : 0);
    },
  );
});

// Pacemaker itself runs into these mistakes, and remembers them. So each gets a new lab.
describe.runIf(isFullSoak)('a mistake that shows only in the cluster', () => {
  const lab = new FaultyLab('wrong-later', 'web');
  beforeEach(() => lab.must('up'));
  afterEach(() => lab.must('destroy', '--yes'));

  test.for([
    // pgsql, a50c254e2
    ['probe-needs-data', /probe returned 2 .*"the data is not mounted"/],
    // Route, 588ce0a32
    ['probe-and-stop-need-device', /probe returned 1 .*"there is no such device"/],
  ] as const)('%s is named, although lab up fails', async ([mistake, says]) => {
    const holder = await lab.must('wait', 'web');
    await lab.sh(holder, 'touch /etc/faulty-device');
    await lab.plant(mistake);
    await lab.sh(holder, 'crm_resource --refresh');

    const { exitCode, all, findings } = await lab.check('--only', 'never-ran');

    expect(findings, all).toContainEqual(expect.stringMatching(says));
    expect(exitCode).toBe(1);
  });

  // anything, 2d40b2cc2
  test('a start that needs a directory below /run fails on the way back', async () => {
    await lab.must('ssh', '--all', '--', 'mkdir -p /run/web');
    await lab.plant('no-run-directory');

    const { exitCode, all, findings } = await lab.check('--only', 'power,way-back');

    expect(findings, all).toEqual([expect.stringMatching(/^failed way-back: .*start failed.*Directory nonexistent/)]);
    expect(exitCode).toBe(1);
  });

  // With the seed 444, the faults are fail-monitor, kill-resource and move.
  // With the seed 5, a move comes before the first kill-resource, and again as the 20th fault.
  const series = [
    { seed: 444, faults: 3 },
    { seed: 5, faults: 20 },
  ];

  test.for(series)('$faults faults are shortened to the two that a mistake needs', async ({ seed, faults }) => {
    await lab.plant('no-move-after-a-crash');

    const { exitCode, all } = await lab.run('fault', 'random', `--faults=${faults}`, `--seed=${seed}`);

    expect(exitCode, all).toBe(1);
    expect(all).toMatch(/^FAILED .*, after lab fault move web$/m);
    expect(all.match(/ s {2}lab fault (?!end)/g)?.length, all).toBeGreaterThanOrEqual(faults);
    expect(all).toContain('the fewest faults that fail: kill-resource web, move web');
    const path = `test/random-${seed}.sh`;
    expect(readFileSync(join(lab.directory, path), 'utf8')).toContain('lab fault replay');
    expect(await lab.run('test', path)).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('stop failed') as string,
    });
  });
});

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { FaultyLab } from '../real/faulty/faulty-lab.ts';

const lab = new FaultyLab('shortened', 'web');
afterAll(() => lab.must('destroy', '--yes'));

test('twenty faults are shortened to the two that a mistake needs', { timeout: 3_600_000 }, async () => {
  await lab.must('up');
  // With this seed, a move comes before the first kill-resource, and again as the 20th fault.
  await lab.plant('no-move-after-a-crash');

  const { exitCode, all } = await lab.run('fault', 'random', '--faults', '20', '--seed', '5');

  expect(exitCode, all).toBe(1);
  expect(all.match(/ s {2}lab fault (?!end)/g), all).toHaveLength(20);
  expect(all).toContain('the fewest faults that fail: kill-resource web, move web');
  const path = 'test/random-5.sh';
  expect(existsSync(join(lab.directory, path))).toBe(true);
  expect(readFileSync(join(lab.directory, path), 'utf8')).toContain('lab fault replay');
  expect(await lab.run('test', path)).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('stop failed') as string,
  });
  await lab.must('fault', 'end');
  await lab.plant();
  await lab.must('up');
  await lab.must('fault', 'replay', 'kill-resource web', 'move web');
});

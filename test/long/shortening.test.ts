import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { FaultyLab } from '../real/faulty/faulty-lab.ts';

const lab = new FaultyLab('shortened', 'web');
afterAll(() => lab.must('destroy', '--yes'));

test('a move that ends in a fencing fails, also if no log tells of the failed stop', async () => {
  await lab.must('up');
  await lab.plant('no-move-after-a-crash');
  const quiet = 'printf "[Journal]\\nMaxLevelStore=emerg\\n" > /run/systemd/journald.conf.d/quiet.conf';
  const silenceJournal = `mkdir -p /run/systemd/journald.conf.d; ${quiet}; systemctl restart systemd-journald`;
  const script = `touch /shared/crashed; ${silenceJournal}`;
  await lab.must('ssh', '--all', '--', script);

  const { exitCode, all } = await lab.run('fault', 'replay', 'move web');

  expect(exitCode, all).toBe(1);
  expect(all).toMatch(/the cluster fenced \w+, which it need not do/);
  await lab.must('destroy', '--yes');
});

test('twenty faults are shortened to the two that a mistake needs', { timeout: 3_600_000 }, async () => {
  await lab.must('up');
  // With this seed, a move comes before the first kill-resource, and again as the 20th fault.
  await lab.plant('no-move-after-a-crash');

  const { exitCode, all } = await lab.run('fault', 'random', '--faults', '20', '--seed', '5');

  expect(exitCode, all).toBe(1);
  expect(all).toMatch(/^FAILED .*, after lab fault move web$/m);
  expect(all.match(/ s {2}lab fault (?!end)/g)?.length, all).toBeGreaterThanOrEqual(20);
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

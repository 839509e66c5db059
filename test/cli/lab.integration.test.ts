import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lab } from './in-process.ts';
import { type Line, lines, scratch, start, tree } from './process.ts';

/**
 * What is changed, and how. A diff also tells what was there before, which is not known of an image that is not there
 * yet; a wait changes nothing, and what is waited for may have come by itself.
 */
const essence = ({ id, changes }: Line) => [
  id,
  changes.filter((change) => change.is !== 'act' && change.is !== 'wait').map(({ diff: _, ...change }) => change),
];

test('a dry-run touches nothing, and shows what up then does', async () => {
  const cwd = scratch();
  const world = `simulated:${join(cwd, 'world')}`;
  await lab(['status', '--host', world], { cwd }); // makes the fresh dom0
  const before = tree(join(cwd, 'world'));
  const plan = await lab(['up', '--dry-run', '--json', '--host', world], { cwd });
  expect(plan.code).toBe(0);
  expect(tree(join(cwd, 'world'))).toEqual(before);
  const shown = lines(plan.stdout).filter(({ event }) => event === 'step');
  const done = lines((await lab(['up', '--json', '--host', world], { cwd })).stdout).filter(
    ({ event }) => event === 'step',
  );
  expect(done.filter(({ verdict }) => verdict === 'failed')).toEqual([]);
  const made = new Map(done.map((line) => [line.id, line]));
  const exact = shown.filter(({ verdict }) => verdict === 'change');
  expect(exact.length).toBeGreaterThan(20);
  for (const line of exact) expect(essence(made.get(line.id) as Line)).toEqual(essence(line));
});

test('the lines of --json are those of the contract', async () => {
  const cwd = scratch();
  const run = await lab(['up', '--json', '--host', 'simulated:world'], { cwd });
  const all = lines(run.stdout);
  for (const line of all.slice(0, -1)) {
    expect(line).toMatchObject({
      event: 'step',
      id: expect.any(String),
      chapter: expect.stringMatching(/^\d+$/),
      host: expect.any(String),
      ms: expect.any(Number),
    });
    expect(['met', 'change', 'later', 'failed']).toContain(line.verdict);
    expect(Array.isArray(line.changes)).toBe(true);
  }
  const count = (verdict: string) => all.filter((line) => line.verdict === verdict).length;
  expect(all.at(-1)).toEqual({ event: 'summary', met: count('met'), changed: count('change'), later: 0, failed: 0 });
  const again = await lab(['up', '--json', '--host', 'simulated:world'], { cwd });
  expect(lines(again.stdout).at(-1)).toMatchObject({ changed: 0, later: 0, failed: 0 });
});

test('a home in which no directory can be made does not keep lab from dom0', async () => {
  const home = { HOME: '/proc', XDG_STATE_HOME: '', XDG_CACHE_HOME: '' };
  // Nothing listens on port 1 of loopback.
  const { child, ended } = start(['status', '--host', 'ssh://127.0.0.1:1'], { cwd: scratch(), ...home });
  onTestFinished(() => void child.kill('SIGKILL'));
  expect(await ended).toMatchObject({ code: 1, stderr: expect.stringContaining('Connection refused') });
});

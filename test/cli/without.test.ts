import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { labThatIsUp } from './process.ts';

const on = ['--host', 'simulated:world'];

test.each([
  [['felix'], 'found "felix", expected a guest: molly, frederick'],
  [['molly', 'frederick'], 'found all nodes of the cluster, expected that one is left'],
])('--without %s is refused', async (names, says) => {
  const cwd = await labThatIsUp();
  const run = await lab(['up', ...names.flatMap((name) => ['--without', name]), ...on], { cwd });
  expect(run).toMatchObject({ code: 2, stderr: expect.stringContaining(says) });
});

import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { scratch } from './process.ts';

const on = ['--host', 'simulated:world'];

test.each([
  [['--not-on', 'molly'], 'expected RESOURCE'],
  [['web', '--fenced', 'molly'], 'expected RESOURCE'],
  [['--promoted'], 'expected RESOURCE'],
  [['--promoted', '--fenced', 'molly'], 'expected RESOURCE'],
  [['--fenced', 'fred'], 'found "fred", expected a guest of lolcats'],
  [['--within', '5 minutes'], 'found "5 minutes", expected a time'],
])('refuses %j', async (args, message) => {
  const run = await lab(['wait', ...args, ...on], { cwd: scratch() });
  expect(run).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});

import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

test.for([
  { what: 'an unknown name', selection: ['--name', 'numbrs'], code: 2 },
  { what: 'a sandbox that was never created', selection: ['--host', 'sandbox'], code: 1 },
  { what: 'a host without the lab', selection: ['--host', 'simulated:world'], code: 1 },
])('with $what, lab down exits like lab status, and lab destroy succeeds', async ({ selection, code }) => {
  const cwd = createTempDirectory();

  const status = await runLab(['status', ...selection], { cwd });
  const down = await runLab(['down', ...selection], { cwd });
  const destroy = await runLab(['destroy', '--yes', ...selection], { cwd });

  expect([status.code, down.code, destroy.code]).toEqual([code, code, 0]);
  expect(down.stderr).toMatch(/unknown lab "numbrs"|no lab named lolcats/);
});

import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createRunningLabCopy, createTempDirectory } from './process.ts';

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

test.for(['running', 'stopped'])("another lab's %s guests of the same name do not make a lab exist", async (state) => {
  const cwd = await createRunningLabCopy();
  const host = ['--host', 'simulated:world'];
  if (state === 'stopped') await runLab(['down', ...host], { cwd });

  const status = await runLab(['status', '--name', 'nope', ...host], { cwd });
  const down = await runLab(['down', '--name', 'nope', ...host], { cwd });
  const destroy = await runLab(['destroy', '--yes', '--name', 'nope', ...host], { cwd });

  expect([status.code, down.code, destroy.code]).toEqual([1, 1, 0]);
  expect(status.stdout).toMatch(/molly +\S+ +absent/);
  expect(down.stderr).toContain('no lab named nope');
  expect((await runLab(['status', ...host], { cwd })).code).toBe(0);
});

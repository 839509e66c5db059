import { expect, test } from 'vitest';
import { lab } from './in-process.ts';
import { scratch } from './process.ts';

test('status of a dom0 that cannot be reached is an error, and says nothing about the guests', async () => {
  // Nothing listens on port 1 of loopback.
  const run = await lab(['status', '--host', 'ssh://127.0.0.1:1'], { cwd: scratch() });
  expect(run).toMatchObject({ code: 1, stdout: '' });
  expect(run.stderr).toMatch(/^lab: cannot reach dom0: .*Connection refused/m);
});

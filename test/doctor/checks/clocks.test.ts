import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../src/config/lab.ts';
import { clockSkewCheck } from '../../../src/drivers/checks/clocks.ts';
import type { HostReader } from '../../../src/model/host.ts';
import { lab } from '../../simulator/world.ts';

/** Fakes hosts whose clocks return the given times (in seconds) on successive reads. */
function fakeClockReaders(times: Readonly<Record<string, readonly number[]>>) {
  const remaining = new Map(Object.entries(times).map(([name, list]) => [name, [...list]]));
  const on = (name: string) =>
    ({
      name,
      read: async () => ({ code: 0, stdout: `${remaining.get(name)?.shift()}\n`, stderr: '' }),
    }) as unknown as HostReader;
  return { host: on('dom0'), on };
}

test('slow responses are not mistaken for clock skew', async () => {
  const readers = fakeClockReaders({ dom0: [1000, 1064], molly: [1039], frederick: [1040] });
  expect(await clockSkewCheck(scopeLabToHost(lab)).run(readers)).toMatchObject({
    state: 'ok',
    observed: expect.stringContaining('molly +0 s'),
  });
});

test('a slow response does not hide clock skew', async () => {
  const readers = fakeClockReaders({ dom0: [1000, 1064], molly: [1039], frederick: [900] });
  const { state, cause } = await clockSkewCheck(scopeLabToHost(lab)).run(readers);
  expect(state).toBe('broken');
  expect(cause).toMatchObject({
    message: expect.stringContaining("frederick's clock is 100 s behind"),
    fix: { command: 'date -u -s @1064' },
  });
});

import { chownSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { boxPaths, furtherState } from '../../src/sandbox/box/paths.ts';
import { thisMachine, withDirectory } from '../../src/sandbox/machines.ts';
import { scratch } from '../cli/process.ts';

test.runIf(process.getuid?.() === 0)('with `sudo -E`, root keeps its files out of the home of the user', () => {
  const home = scratch();
  vi.stubEnv('HOME', home);
  try {
    expect(thisMachine({}).cache).toBe(`${home}/.cache/lab`);
    chownSync(home, 1000, 1000);
    expect(thisMachine({}).cache).not.toContain(home);
  } finally {
    vi.unstubAllEnvs();
  }
});

test('`directory` of lab.yaml replaces the XDG variables, and a further cluster still gets a box of its own', () => {
  const boxWith = (XDG_STATE_HOME: string) =>
    boxPaths('demo', withDirectory(thisMachine({ XDG_STATE_HOME, XDG_CACHE_HOME: '/small' }), '/scratch/ada'));

  const first = boxWith('/small');

  expect(first).toMatchObject({ state: '/scratch/ada/state/lab/demo/box', cache: '/scratch/ada/cache/lab' });
  expect(boxWith(furtherState(first, '2')).state).toBe('/scratch/ada/state/lab/demo/jobs/2/lab/demo/box');
});

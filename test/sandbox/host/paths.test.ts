import { expect, test } from 'vitest';
import { getSandboxPaths, getWorkerStateHome } from '../../../src/places/sandbox/host/paths.ts';
import { getLocalMachine, applyDirectoryOverride } from '../../../src/places/sandbox/machines.ts';

test('`directory` in lab.yaml overrides the XDG variables, and a worker cluster still has its own sandbox', () => {
  const getPaths = (XDG_STATE_HOME: string) =>
    getSandboxPaths(
      'demo',
      applyDirectoryOverride(getLocalMachine({ XDG_STATE_HOME, XDG_CACHE_HOME: '/small' }), '/scratch/ada'),
    );

  const first = getPaths('/small');

  expect(first).toMatchObject({ state: '/scratch/ada/state/lab/demo/box', cache: '/scratch/ada/cache/lab' });
  expect(getPaths(getWorkerStateHome(first, '2')).state).toBe('/scratch/ada/state/lab/demo/jobs/2/lab/demo/box');
});

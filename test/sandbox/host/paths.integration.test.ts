import { chownSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { createTempDirectory } from '../../cli/process.ts';

test('with `sudo -E`, root keeps its files out of the user’s home', () => {
  const home = createTempDirectory();
  vi.stubEnv('HOME', home);
  try {
    expect(getLocalMachine({}).cache).toBe(`${home}/.cache/lab`);
    chownSync(home, 1000, 1000);
    expect(getLocalMachine({}).cache).not.toContain(home);
  } finally {
    vi.unstubAllEnvs();
  }
});

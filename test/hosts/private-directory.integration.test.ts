import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createPrivateTempDirectory } from '../../src/util/private-directory.ts';
import { createTempDirectory } from '../cli/process.ts';

const otherUid = 4242;

/** Gives root a new home directory and a /tmp with the usual permissions. */
function createMachine() {
  const [home, tmp] = [createTempDirectory(), join(createTempDirectory(), 'tmp')];
  mkdirSync(tmp);
  chmodSync(tmp, 0o1777);
  vi.stubEnv('HOME', home);
  vi.stubEnv('TMPDIR', tmp);
  onTestFinished(() => void vi.unstubAllEnvs());
  return { home, preferred: join(tmp, 'lab-0') };
}

test('the private directory is normally in /tmp', () => {
  const { preferred } = createMachine();
  expect(createPrivateTempDirectory()).toBe(preferred);
});

const attacks: Readonly<Record<string, (path: string) => void>> = {
  'created the directory first': (path) => {
    mkdirSync(path, 0o700);
    chownSync(path, otherUid, otherUid);
  },
  'created a file with its name': (path) => writeFileSync(path, ''),
  'created a dangling symlink with its name': (path) => symlinkSync('/nonexistent', path),
  'owns /tmp': (path) => chownSync(dirname(path), otherUid, otherUid),
  'can rename files in /tmp': (path) => chmodSync(dirname(path), 0o777),
  'can replace /tmp': (path) => chmodSync(join(path, '../..'), 0o777),
};

test.for(Object.entries(attacks))('the home directory is used instead if another user %s', ([, attack]) => {
  const { home, preferred } = createMachine();
  attack(preferred);
  expect(createPrivateTempDirectory()).toBe(join(home, '.cache/lab-0'));
});

test('it is an error if neither location is safe', () => {
  const { home, preferred } = createMachine();
  for (const directory of [home, dirname(preferred)]) chmodSync(directory, 0o777);
  expect(createPrivateTempDirectory).toThrow('cannot create a private directory');
});

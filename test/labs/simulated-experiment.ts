import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type HoldLockOptions, withLabLock } from '../../src/labs/hold-lab-lock.ts';
import type { Session } from '../../src/labs/session.ts';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory, createTestEnvironment } from '../cli/process.ts';
import { places } from '../../src/places/index.ts';

/** Builds a simulated lab with a snapshot named `check-1`, on which a test can hold the lock like an experiment. */
export async function createLabForExperiment() {
  const cwd = createTempDirectory();
  const [file, host] = [join(cwd, 'lab.yaml'), `simulated:${cwd}/world`];
  writeFileSync(file, 'hypervisor: kvm\nguests: {molly: {}}\ncluster: {stack: none}\n');
  const session: Session = { file, host, env: createTestEnvironment(cwd), places };
  /** Runs a command, as a test of the experiment that `locked` belongs to if that is given. */
  const run = (line: string, locked?: Session) =>
    runLab(line.split(' '), { cwd, LAB_HOST: host, LAB_LOCK_TOKEN: locked?.heldLock?.tokens.join(' ') });
  const hold = <T>(work: (locked: Session) => Promise<T>, options?: Partial<HoldLockOptions>) =>
    withLabLock(session, { command: 'lab check', kind: 'test-run', ...options }, work);
  expect(await run('up')).toMatchObject({ code: 0 });
  // The simulator can list and delete snapshots, but not save or restore them.
  const state = join(cwd, 'world/dom0/var/lib/cluster-lab/lolcats');
  mkdirSync(join(state, 'snapshots/check-1'), { recursive: true });
  return { cwd, state, session, run, hold };
}

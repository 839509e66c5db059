import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { unrefChildProcess, killProcessGroup, startProgram } from '../../hosts/programs.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { assertNotInterrupted, type Session, awaitWithProgress } from '../../context/session.ts';
import { journalPath, sshDirectoryPath } from '../../labs/registry.ts';
import { LockHeldError, LabError } from '../../model/errors.ts';
import { sh } from '../../model/sh.ts';
import type { SandboxPaths } from '../../sandbox/host/paths.ts';
import { getLabStateDirectory } from '../../sandbox/machines.ts';
import holdTestLockScript from './hold-test-lock.sh';
import killMarkedProcessesScript from './kill-marked-processes.sh';

/** Returns whether this process was started by a test that `lab test` is running. */
export const isInsideLabTest = (): boolean => process.env.LAB_TEST_MARKER !== undefined;

let testsStarted = 0;

/**
 * Runs a test with a marker in its environment, then kills every process that carries the marker. If lab is killed
 * first, hold-test-lock.sh cleans up instead. A nested test's marker is prefixed with the outer test's marker.
 */
export async function runWithProcessCleanup<T>(test: (env: NodeJS.ProcessEnv) => Promise<T>): Promise<T> {
  const marker = [process.env.LAB_TEST_MARKER, process.pid, ++testsStarted].filter(Boolean).join('/');
  try {
    return await test({ LAB_TEST_MARKER: marker });
  } finally {
    await startProgram(sh(`${killMarkedProcessesScript}kill_marked_processes "$1"`, marker), { stdio: 'ignore' });
  }
}

/**
 * Locks a lab for one `lab test` run, since concurrent runs would reset each other's cluster.
 * @param workerSandboxes - the sandboxes to stop when the lock is released
 * @param timeoutSeconds - how long to wait for the lock
 * @returns a function that releases the lock, which is also released when this process exits
 * @throws LockHeldError, InterruptedError
 * @throws LabError if the lock file cannot be created
 */
export async function acquireTestLock(
  session: Session,
  workerSandboxes: readonly SandboxPaths[] = [],
  timeoutSeconds = 20,
): Promise<() => void> {
  // A test may use its own cluster through useLab().
  if (isInsideLabTest()) return () => {};
  const lab = loadLabConfig(session);
  const state = getLabStateDirectory(lab.name, session.env);
  const path = join(sshDirectoryPath(journalPath(state, formatLabLocation(lab))), 'test.lock');
  await mkdir(dirname(path), { recursive: true });
  const argv = sh(
    holdTestLockScript,
    path,
    String(process.pid),
    String(timeoutSeconds),
    ...workerSandboxes.map((sandbox) => sandbox.state),
  );
  assertNotInterrupted(session);
  const holder = startProgram(argv, { stderr: 'ignore' });
  const firstOutput = new Promise<string>((resolve) => {
    void holder.then(() => resolve(''));
    holder.stdout.once('data', (bytes) => resolve(String(bytes).trim()));
  });
  const giveUp = () => killProcessGroup(holder.pid);
  session.signal?.addEventListener('abort', giveUp);
  const response = await awaitWithProgress(
    session,
    () => `waiting for another test to finish using lab "${lab.name}"`,
    firstOutput,
  );
  session.signal?.removeEventListener('abort', giveUp);
  assertNotInterrupted(session);
  if (response === '')
    throw new LockHeldError(
      `lab "${lab.name}" is in use by another test run`,
      'wait for the other test run to finish, or stop it',
    );
  if (response !== 'held') throw new LabError(`cannot acquire lock ${path}: ${response}`);
  // Otherwise lab and the script would each wait for the other to exit.
  unrefChildProcess(holder);
  return () => void holder.stdin.destroy();
}

import { startProgram } from '../../hosts/programs.ts';
import { sh } from '../../model/sh.ts';
import type { WorkerLocation } from '../../labs/place.ts';
import { quoteArgv } from '../../model/quote.ts';
import cleanUpOnExitScript from './clean-up-on-exit.sh';
import killMarkedProcessesScript from './kill-marked-processes.sh';

/** Returns whether this process was started by a test that `lab test` is running. */
export const isInsideLabTest = (): boolean => process.env.LAB_TEST_MARKER !== undefined;

let testsStarted = 0;

/**
 * Runs a test with a marker in its environment, then kills every process that carries the marker. If lab is killed
 * first, `withCleanupOnExit` cleans up instead. A nested test's marker is prefixed with the outer test's marker.
 */
export async function runWithProcessCleanup<T>(test: (env: NodeJS.ProcessEnv) => Promise<T>): Promise<T> {
  const marker = [process.env.LAB_TEST_MARKER, process.pid, ++testsStarted].filter(Boolean).join('/');
  try {
    return await test({ LAB_TEST_MARKER: marker });
  } finally {
    await startProgram(sh(`${killMarkedProcessesScript}kill_marked_processes "$1"`, marker), { stdio: 'ignore' });
  }
}

/** Runs `work`, then kills its tests and worker clusters. A separate process does that, in case lab is killed. */
export async function withCleanupOnExit<T>(workers: readonly WorkerLocation[], work: () => Promise<T>): Promise<T> {
  const argv = sh(cleanUpOnExitScript, String(process.pid), ...workers.map(({ killArgv }) => quoteArgv(killArgv)));
  const cleaner = startProgram(argv, { stdout: 'ignore', stderr: 'ignore' });
  try {
    return await work();
  } finally {
    cleaner.stdin.end();
    await cleaner;
  }
}

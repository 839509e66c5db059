import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const sleepBuffer = new Int32Array(new SharedArrayBuffer(4));

/**
 * Runs `work` while no other process can modify the simulated machines. The lab's lock is not enough, because
 * `lab ssh` does not acquire it.
 */
export function withStateLock<T>(directory: string, work: () => T): T {
  const lockPath = join(directory, 'busy');
  while (!tryAcquire(lockPath)) {
    if (isStale(lockPath)) rmSync(lockPath, { force: true });
    else Atomics.wait(sleepBuffer, 0, 0, 2);
  }
  try {
    return work();
  } finally {
    rmSync(lockPath, { force: true });
  }
}

function tryAcquire(lockPath: string): boolean {
  try {
    writeFileSync(lockPath, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Whether the lock's owner has exited, or has held the lock for longer than any command takes. */
function isStale(lockPath: string): boolean {
  try {
    if (Date.now() - statSync(lockPath).mtimeMs > 10_000) return true;
    const pid = Number(readFileSync(lockPath, 'utf8'));
    if (pid > 0) process.kill(pid, 0); // 0: the file is new and still empty
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

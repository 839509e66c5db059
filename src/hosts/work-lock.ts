import type { Argv } from '../model/host.ts';

/** Returns the path of the work lock that belongs to a lab's lock file (lock.sh). */
export const getWorkLockPath = (lockFile: string): string => `${lockFile}.work`;

/** Returns the path of the lock that the runs inside an experiment take, while the experiment holds `lockFile`. */
export const getInnerLockPath = (lockFile: string): string => `${lockFile}.inner`;

/**
 * Runs the command $@ while holding a shared lock on the file $0.
 * The command does not inherit the lock's descriptor, or any daemon it started would keep the lock. The shell waits
 * for the command even after SIGTERM. The final `exit` stops the shell from exec'ing the command, which would
 * release the lock.
 */
const workLockScript = 'exec 8>> "$0" && flock -s 8 || exit; trap : TERM; "$@" 8>&-; exit';

/**
 * Wraps `argv` so that it holds the work lock, which makes the next run wait for it even if this run is killed.
 * @param lockFile - the lab's lock file; if undefined, `argv` is returned unchanged
 */
export function wrapArgvWithWorkLock(lockFile: string | undefined, argv: Argv): Argv {
  return lockFile === undefined ? argv : ['sh', '-c', workLockScript, getWorkLockPath(lockFile), ...argv];
}

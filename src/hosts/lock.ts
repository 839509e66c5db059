import { createInterface, type Interface } from 'node:readline';
import type { Writable } from 'node:stream';
import { LockHeldError, LabError, UnreachableError } from '../model/errors.ts';
import { formatHostName, type Lock } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { HostChannel } from './channel.ts';
import { refChildProcess, unrefChildProcess, killProcessGroup, startProgram } from './programs.ts';
import { quoteShellWord } from '../model/quote.ts';
import type { Scriptlet } from './scriptlets.ts';
import sendHeartbeatsScript from './send-heartbeats.sh';
import { createSshError } from './ssh-error.ts';
import lockScript from './lock.sh';
import { getWorkLockPath } from './work-lock.ts';
import { advise, verbatim } from '../model/hint.ts';

/** How long to wait for a command that a killed run left running. */
const leftoverTimeoutSeconds = 900;

/** The host releases the lock after this long without a heartbeat. */
const heartbeatTimeoutSeconds = 25;

/** A run gives up after this long without a reply, so that it stops before another run can acquire the lock. */
const replyTimeoutSeconds = 20;

/** Creates the error for a run that lost its lock before releasing it. */
export const createLockLostError = () =>
  new LabError('lost the lock on the lab; another run may now hold it', 'rerun the command');

export const createLockHeldError = (who: string) =>
  new LockHeldError(`the lab is locked by another run: ${who}`, 'wait for that run to finish, or stop it');

/** The contents of a lock file. */
export interface LockOwner {
  /** For example, `lab check by root@ayanami, pid 4711, since 2026-12-20T19:13:49.664Z`. */
  readonly who: string;
  /** The keys of the runs that may take the inner lock (lock.sh). Empty unless the holder is an experiment. */
  readonly admits: readonly string[];
}

const admitsSeparator = '\nadmits ';

export const formatLockOwner = ({ who, admits }: LockOwner): string => [who, ...admits].join(admitsSeparator);

export function parseLockOwner(text: string): LockOwner {
  const [who = '', ...admits] = text.split(admitsSeparator);
  return { who, admits };
}

export interface LockRequest {
  readonly path: string;
  /** Written to the lock file so that other runs can identify the holder. */
  readonly owner: string;
  /** Called when waiting for a killed run's command to finish, or for an unresponsive run's lock to expire. */
  readonly onWait: (message: string) => void;
  /** If the lock's holder admits one of these, the inner lock is acquired instead. */
  readonly keys?: readonly string[];
}

/** Reads who holds a lock. The holder is the process that has the lock file open as descriptor 9 (lock.sh). */
export const lockHolderScriptlet = (path: string): Scriptlet<string | undefined> => ({
  text:
    `for fd in /proc/[0-9]*/fd/9; do [ "$fd" -ef ${quoteShellWord(path)} ] && ` +
    `exec cat ${quoteShellWord(path)}; done`,
  read: ({ stdout }) => stdout.toString() || undefined,
});

/**
 * Acquires a lock on a host and holds it until it is released.
 * @throws LockHeldError if another run holds it
 * @throws UnreachableError if the connection fails
 * @throws LabError if the lock file cannot be created
 */
export async function acquireHostLock(
  channel: HostChannel,
  host: string,
  { path, owner, onWait, keys = [] }: LockRequest,
): Promise<Lock> {
  const seconds = [leftoverTimeoutSeconds, channel.mayStall ? heartbeatTimeoutSeconds : ''].map(String);
  const argv = channel.wrap(sh(lockScript, path, getWorkLockPath(path), owner, ...seconds, keys.join(' ')));
  const holder = startProgram(argv, { buffer: true });
  const lines = createInterface({ input: holder.stdout });
  if (channel.mayStall) {
    const stopHeartbeat = startHeartbeat(holder.stdin, lines, () => killProcessGroup(holder.pid));
    void holder.then(stopHeartbeat);
  }
  const leftover = `a command from an interrupted run is still running on ${formatHostName(host)} or in a guest`;
  const waitMessages = new Map([
    ['waiting', `${leftover}; waiting up to ${leftoverTimeoutSeconds / 60} min for it to finish`],
    ['silent', `the run holding the lock is not responding; the lock will expire within ${heartbeatTimeoutSeconds} s`],
  ]);
  const held = new Promise<'held'>((resolve) => {
    lines.on('line', (line) => {
      if (line === 'held') resolve(line);
      const message = waitMessages.get(line);
      waitMessages.delete(line);
      if (message !== undefined) onWait(message);
    });
  });
  const result = await Promise.race([held, holder]);
  if (result !== 'held') {
    const { exitCode, stdout, stderr } = result;
    const currentOwner = stdout.replace(/^(silent|alive)$/gm, '').trim() || 'owner unknown';
    if (exitCode === 44) throw createLockHeldError(parseLockOwner(currentOwner).who);
    if (exitCode === 45)
      throw new LockHeldError(
        leftover,
        advise('to find the command, run: ', verbatim(`ps axfww | grep -A 8 ${getWorkLockPath(path)}`)),
      );
    if (result.isTerminated) throw new UnreachableError(host, `no response for ${replyTimeoutSeconds} s`);
    // The script exits with 1 if it cannot open the lock file. All other codes come from ssh.
    if (exitCode !== 1) throw createSshError(host, stderr, exitCode);
    throw new LabError(`on ${host}: cannot acquire lock ${path}: ${stderr.trim()}`);
  }
  // A held lock must not keep the process alive: `useLab` releases its lock when nothing else is left to do.
  unrefChildProcess(holder);
  let isReleased = false;
  return {
    onLost: (lost) => void holder.then(() => isReleased || lost()),
    async release(deleteFiles = false) {
      isReleased = true;
      refChildProcess(holder);
      holder.stdin.end(deleteFiles ? 'gone\n' : '');
      await holder;
    },
  };
}

/**
 * Sends heartbeats to lock.sh and calls `onTimeout` if the replies stop. A separate process sends them, so lab
 * keeps its lock while busy or suspended (Ctrl-Z).
 * @returns a function that stops the heartbeat
 */
function startHeartbeat(input: Writable, replies: Interface, onTimeout: () => void): () => void {
  // Discard stderr: the only possible error is a broken pipe after lock.sh exits.
  const sender = startProgram(sh(sendHeartbeatsScript), { stdio: ['pipe', input, 'ignore'] });
  sender.nodeChildProcess.on('error', onTimeout);
  unrefChildProcess(sender);
  // Count ticks rather than elapsed time: after a suspend, the timer fires before the queued replies are read.
  let ticks = 0;
  replies.on('line', () => (ticks = 0));
  const timer = setInterval(() => {
    ticks++;
    if (ticks === replyTimeoutSeconds) onTimeout();
  }, 1000).unref();
  return () => {
    clearInterval(timer);
    sender.stdin.destroy();
  };
}

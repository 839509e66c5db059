import type { Readable } from 'node:stream';
import type { CommandResult } from '../model/host.ts';
import { type RunningProgram, terminateProcessGroup, unrefChildProcess } from './programs.ts';

type BufferedProgram = Pick<RunningProgram, 'pid' | 'stdout' | 'stderr' | 'unref'> &
  Promise<{ exitCode?: number; stdout: string; stderr: string; shortMessage?: string }> & {
    readonly stdio: readonly unknown[];
  };

/** How much of each output stream a timed-out command returns. */
const maxTailBytes = 65_536;

/**
 * Waits for a program that was started with `buffer: true`. On timeout, terminates the program and returns its most
 * recent output with exit code 124, like timeout(1).
 */
export async function awaitWithTimeout(
  child: BufferedProgram,
  timeoutMs = 2 ** 31 - 1,
): Promise<Omit<CommandResult, 'argv'>> {
  const [readStdout, readStderr] = [recordTail(child.stdout), recordTail(child.stderr)];
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => (timer = setTimeout(() => resolve(undefined), timeoutMs)));
  const result = await Promise.race([child, timeout]);
  clearTimeout(timer);
  if (!result) {
    await terminateProcessGroup(child.pid);
    // Stop waiting: a daemon may hold the pipes open, and a process in uninterruptible sleep survives even SIGKILL.
    unrefChildProcess(child);
    return { code: 124, stdout: readStdout(), stderr: readStderr(), timedOut: true };
  }
  const { exitCode, stdout, stderr, shortMessage = '' } = result;
  // There is no exit code if the local program failed to start or was killed by a signal.
  if (exitCode === undefined) return { code: 127, stdout: '', stderr: shortMessage };
  return { code: exitCode, stdout, stderr, timedOut: false };
}

/** Returns a function that gives a stream's latest output. execa provides the output only once the stream closes. */
function recordTail(stream: Readable): () => string {
  let tail = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => (tail = Buffer.concat([tail, chunk]).subarray(-maxTailBytes)));
  return () => tail.toString();
}

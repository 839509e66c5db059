import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { execa, type Options, type ResultPromise } from 'execa';
import type { Argv } from '../model/host.ts';
import { poll } from '../util/poll.ts';

/**
 * Each program runs in its own process group with no controlling terminal. As a result, Ctrl-C does not reach it,
 * all its processes can be killed together, and root in a sandbox cannot inject input into the user's terminal
 * (TIOCSTI).
 */
const defaultOptions = {
  detached: true,
  reject: false,
  buffer: false,
  stripFinalNewline: false,
  forceKillAfterDelay: false,
} as const;

/** A running program. Awaiting it yields its result and never throws. */
export type RunningProgram<Own extends Options = object> = ResultPromise<Omit<typeof defaultOptions, keyof Own> & Own>;

/**
 * Starts a local program. Use `HostPool.argv` to build the command for another machine. Output is streamed; with
 * `buffer: true`, it is also included in the result.
 */
export const startProgram = <const Own extends Options = object>([program, ...args]: Argv, options?: Own) =>
  execa(program, args, { ...defaultOptions, ...options }) as unknown as RunningProgram<Own>;

/** Lets Node exit while the child is still running. The child must exit when its stdin closes. */
export function unrefChildProcess(child: Pick<ChildProcess, 'unref'> & { readonly stdio: readonly unknown[] }): void {
  child.unref();
  for (const stream of child.stdio) (stream as Socket | null)?.unref();
}

/** Signals a process that lab started, along with its local children. */
export function killProcessGroup(pid: number | undefined, signal: NodeJS.Signals = 'SIGTERM'): void {
  signalProcessGroup(pid, signal);
}

/** Returns whether the group still has any processes. Signal 0 only checks this (kill(2)). */
function signalProcessGroup(pid: number | undefined, signal: NodeJS.Signals | 0): boolean {
  try {
    return pid !== undefined && process.kill(-pid, signal);
  } catch {
    return false; // All processes have already exited.
  }
}

/** How long a process has to clean up after SIGTERM. */
const gracePeriodMs = 5000;

/** Sends SIGTERM to a process group, followed by SIGKILL if the group outlives the grace period. */
export async function terminateProcessGroup(pid: number | undefined): Promise<void> {
  killProcessGroup(pid);
  const hasExited = () => Promise.resolve(!signalProcessGroup(pid, 0));
  if (!(await poll(hasExited, { timeoutMs: gracePeriodMs, intervalMs: 50 }))) killProcessGroup(pid, 'SIGKILL');
}

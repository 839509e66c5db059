import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { execa, type Options, type ResultPromise } from 'execa';
import type { Argv } from '../model/host.ts';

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

/** The part of a `RunningProgram` that does not depend on its options. */
interface AnyProgram {
  readonly nodeChildProcess: ChildProcess;
}

/** Whether a program has exited or been killed. After that, its process ID may be reused. */
export const hasExited = ({ nodeChildProcess: child }: AnyProgram): boolean =>
  child.exitCode !== null || child.signalCode !== null;

/** Lets Node exit while the child is still running. The child must exit when its stdin closes. */
export function unrefChildProcess({ nodeChildProcess: child }: AnyProgram): void {
  child.unref();
  for (const stream of child.stdio) (stream as Socket | null)?.unref();
}

/** Undoes `unrefChildProcess`. */
export function refChildProcess({ nodeChildProcess: child }: AnyProgram): void {
  child.ref();
  for (const stream of child.stdio) (stream as Socket | null)?.ref();
}

/** Signals a process that lab started, along with its local children. */
export function killProcessGroup(pid: number | undefined, signal: NodeJS.Signals = 'SIGTERM'): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // All processes have already exited.
  }
}

/** Returns a program's exit code. Undefined if it was killed, or is left running because the time is up. */
export async function waitForProgram(
  program: AnyProgram & Promise<{ readonly exitCode?: number }>,
  timeoutMs: number,
): Promise<number | undefined> {
  const result = await Promise.race([program, setTimeout(timeoutMs, undefined, { ref: false })]);
  program.nodeChildProcess.unref();
  return result?.exitCode;
}

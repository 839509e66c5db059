import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { assertGoesOn } from '../context/session.ts';
import { killGroup } from '../hosts/shell.ts';
import { badInput } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { elapsed } from '../model/text.ts';
import type { Line } from '../report/data.ts';

interface ProgramResult {
  /** Why the program failed: its last line, if it printed any. Undefined if its exit code is 0. */
  readonly failure?: string;
  readonly output: readonly Line[];
}

/** In milliseconds. After the end of a program, lab waits at most this long for its last output. */
const lastOutputMs = 1000;

/**
 * Runs a program of the user. Then ends all processes that it left behind.
 * @param onLine gets each line of stdout and stderr
 * @throws Interrupted if the signal is aborted. The program is killed then
 */
export async function runProgram(
  [program, ...args]: Argv,
  env: NodeJS.ProcessEnv,
  timeoutMs: number,
  signal?: AbortSignal,
  onLine?: (text: string) => void,
): Promise<ProgramResult> {
  assertGoesOn({ signal });
  const output: Line[] = [];
  const add = (text: string) => {
    output.push({ at: Date.now(), text });
    onLine?.(text);
  };
  // The program gets a process group of its own, so that lab can end all its processes.
  const child = spawn(program, args, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr]) createInterface({ input: stream }).on('line', add);
  const kill = () => killGroup(child.pid, 'SIGKILL');
  const timeout = AbortSignal.timeout(Math.min(timeoutMs, 2 ** 31 - 1));
  const reasons = signal ? [timeout, signal] : [timeout];
  for (const reason of reasons) reason.addEventListener('abort', kill);
  let late: NodeJS.Timeout | undefined;
  child.once('exit', () => {
    kill();
    // A process outside the group may keep the output open.
    // The shared connection of ssh does so until its remote command ends.
    late = setTimeout(() => child.stdio.forEach((stream) => stream?.destroy()), lastOutputMs);
  });
  const [code] = (await once(child, 'close').catch((error: unknown) => {
    add(`did not start (${(error as Error).message}); does the program in its first line exist?`);
    return [127];
  })) as [number | null];
  clearTimeout(late);
  for (const reason of reasons) reason.removeEventListener('abort', kill);
  assertGoesOn({ signal });
  if (code === 0) return { output };
  const lastLine = output.findLast(({ text }) => text.trim() !== '')?.text.trim();
  const failure = timeout.aborted
    ? `did not end within ${elapsed(timeoutMs)}`
    : (lastLine ?? `exit code ${String(code)}`);
  return { output, failure };
}

/** @throws BadInput if lab cannot run this file */
export function assertProgram(path: string): void {
  try {
    accessSync(path, constants.X_OK);
  } catch {
    throw existsSync(path)
      ? badInput(path, 'is not executable', `chmod +x ${path}`)
      : badInput(path, 'there is no such file', 'name a program');
  }
  if (statSync(path).isDirectory()) throw badInput(path, 'is a directory', 'name the programs in it');
}

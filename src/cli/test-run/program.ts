import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { killGroup } from '../../hosts/shell.ts';
import { badInput } from '../../model/errors.ts';
import type { Argv } from '../../model/host.ts';
import { labProgram } from '../called.ts';
import { endingSignals, onSignals } from '../exit.ts';
import { elapsed } from '../../model/text.ts';

/** A line of output, and when it came, in milliseconds since 1970. */
export interface Line {
  readonly at: number;
  readonly text: string;
}

export interface Outcome {
  /** In milliseconds since 1970. */
  readonly began: number;
  readonly ms: number;
  /** Why the test failed: its last line, if it printed any. Undefined if it passed. */
  readonly failure?: string;
  readonly output: readonly Line[];
}

/** Runs a test: a program that ends with exit code 0 if it passes. Then ends all processes that it left behind. */
export async function runTest([program, ...args]: Argv, env: NodeJS.ProcessEnv, timeoutMs: number): Promise<Outcome> {
  const began = Date.now();
  const output: Line[] = [];
  // The test gets a process group of its own, so that lab can end all its processes.
  const child = spawn(program, args, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr])
    createInterface({ input: stream }).on('line', (text) => output.push({ at: Date.now(), text }));
  const killTest = () => killGroup(child.pid, 'SIGKILL');
  // At exit, `killTest` runs.
  const stopListening = onSignals(endingSignals, () => process.exit(130));
  process.once('exit', killTest);
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    killTest();
  }, timeoutMs);
  child.once('exit', killTest);
  const [code] = await once(child, 'close').catch(({ message }: Error) => {
    output.push({ at: Date.now(), text: `did not start (${message}); does the program in its first line exist?` });
    return [127];
  });
  clearTimeout(timer);
  stopListening();
  process.off('exit', killTest);
  const lastLine = output.findLast(({ text }) => text.trim() !== '')?.text.trim();
  const failure = isLate ? `did not end within ${elapsed(timeoutMs)}` : (lastLine ?? `exit code ${code}`);
  return { began, ms: Date.now() - began, output, failure: code === 0 ? undefined : failure };
}

/**
 * Runs another command of lab. It gets the lab from LAB_FILE and similar variables (`inherited` in surroundings.ts).
 * @throws Error whose message is the output of the command
 */
export const runLab = (args: readonly string[], env = process.env) =>
  promisify(execFile)(labProgram[0], [labProgram[1], ...args], { env, maxBuffer: 2 ** 28 }).catch(
    ({ stdout, stderr }) => Promise.reject(new Error(`${stdout}${stderr}`)),
  );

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

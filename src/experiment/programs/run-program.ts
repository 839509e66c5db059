import type { Readable } from 'node:stream';
import { onOutputEnd } from '../../hosts/output-timeout.ts';
import { killProcessGroup, startProgram } from '../../hosts/programs.ts';
import { InterruptedError } from '../../model/errors.ts';
import type { Argv } from '../../model/host.ts';
import { formatElapsed } from '../../util/text.ts';
import { maxUserProgramOutputBytes, outputLimitMessage } from '../../util/user-program.ts';

/* client-server.ts loads this file, so it must import little. */

export interface ProgramResult {
  /** How the program failed, such as `exit code 1`. Undefined if it exited with 0. */
  readonly failure?: string;
  /** The last line of output, if the program exited with an error. */
  readonly lastLine?: string;
  readonly stdout: string;
  readonly stderr: string;
}

/** How many leading and trailing lines of output a report shows, and how many characters per line. */
const outputLimits = { first: 10_000, last: 200, characters: 10_000 };

/**
 * Runs a user-supplied program, then kills any processes it left behind.
 * @param onLine - receives each line of stdout and stderr; the middle of very long output is omitted
 * @throws InterruptedError if the signal aborts, which also kills the program
 */
export async function runUserProgram(
  argv: Argv,
  env: NodeJS.ProcessEnv,
  timeoutMs: number,
  signal?: AbortSignal,
  onLine?: (text: string) => void,
): Promise<ProgramResult> {
  if (signal?.aborted) throw new InterruptedError('interrupted');
  const child = startProgram(argv, { env, extendEnv: false, stdin: 'ignore' });
  const kill = () => killProcessGroup(child.pid, 'SIGKILL');
  const streams = [child.stdout, child.stderr];
  const output = { stdout: '', stderr: '' };
  let length = 0;
  let lastWritten: keyof typeof output = 'stdout';
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => {
      length += text.length;
      if (length > maxUserProgramOutputBytes) kill();
      else output[name] += text;
      if (/\S/.test(text)) lastWritten = name;
    });
  // Splitting a client's response into lines would add to its response time.
  const flushLines = onLine && forwardLines(streams, onLine);
  const timeout = AbortSignal.timeout(Math.min(timeoutMs, 2 ** 31 - 1));
  const abortSignals = signal ? [timeout, signal] : [timeout];
  for (const abortSignal of abortSignals) abortSignal.addEventListener('abort', kill);
  child.nodeChildProcess.once('exit', kill);
  // A process outside the group may hold the pipes open. An SSH control master does so until its remote command
  // exits.
  onOutputEnd(child.nodeChildProcess, () => streams.forEach((stream) => stream.destroy()));
  const { exitCode: code, signal: fatalSignal, originalMessage = '' } = await child;
  for (const abortSignal of abortSignals) abortSignal.removeEventListener('abort', kill);
  if (signal?.aborted) throw new InterruptedError('interrupted');
  flushLines?.();
  if (child.pid === undefined) return { ...output, failure: `failed to start: ${originalMessage}` };
  if (length > maxUserProgramOutputBytes) return { ...output, failure: outputLimitMessage };
  if (code === 0) return output;
  if (timeout.aborted) return { ...output, failure: `timed out after ${formatElapsed(timeoutMs)}` };
  if (code === undefined) return { ...output, failure: `killed by ${String(fatalSignal)}` };
  return { ...output, failure: `exit code ${code}`, lastLine: findLastLine(output[lastWritten]) };
}

/** Returns the last line that is not blank, if there is one. */
function findLastLine(output: string): string | undefined {
  const text = output.trimEnd();
  const start = Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;
  return text.slice(start, start + outputLimits.characters).trim() || undefined;
}

/**
 * Forwards the leading lines of the streams as they arrive. Avoids node:readline, which drops the partial last line
 * of a destroyed stream.
 * @returns a function that flushes the trailing lines
 */
function forwardLines(streams: readonly Readable[], onLine: (text: string) => void): () => void {
  const unfinished = new Map<Readable, string>();
  const tail: string[] = [];
  let count = 0;
  function add(lines: readonly string[]): void {
    for (const fullLine of lines) {
      const line = fullLine.slice(0, outputLimits.characters);
      if (++count <= outputLimits.first) onLine(line);
      else tail.push(line);
    }
    tail.splice(0, tail.length - outputLimits.last);
  }
  for (const stream of streams)
    stream.on('data', (text: string) => {
      const lines = `${unfinished.get(stream) ?? ''}${text}`.split(/\r?\n|\r(?!$)/);
      unfinished.set(stream, lines.pop()?.slice(0, outputLimits.characters) ?? '');
      add(lines);
    });
  return () => {
    add([...unfinished.values()].filter(Boolean));
    if (count > outputLimits.first + outputLimits.last) onLine('… (lines omitted)');
    for (const line of tail) onLine(line);
  };
}

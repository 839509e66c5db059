import type { EventEmitter } from 'node:events';
import { Readable, type Stream, Writable } from 'node:stream';
import type { Command } from 'commander';
import { vi } from 'vitest';
import { setHintSelection } from '../../src/cli/invocation.ts';
import { main, buildCliProgram } from '../../src/cli/main.ts';
import { readProgressLine } from '../../src/cli/progress-line.ts';
import { type CliResult, createTestEnvironment } from './process.ts';

/*
 * Runs the CLI as a function call, because a new process takes half a second to load lab and then runs cold code.
 * Use process.ts to test the process itself: signals, stdin, terminals and the name lab was invoked by.
 */

type RunEnvironment = NodeJS.ProcessEnv & { cwd: string };

let lastCall: Promise<unknown> = Promise.resolve();

/**
 * Like `runLabProcess`, but in-process. A call changes the whole worker's directory and environment until it
 * returns, so calls are serialised. Concurrent tests must use absolute paths and pass no variables.
 */
export function runLab(args: readonly string[], environment: RunEnvironment): Promise<CliResult> {
  const call = lastCall.then(() => callNow(args, environment));
  lastCall = call.catch(() => {}); // The next call only waits for this one. The caller gets the error.
  return call;
}

async function callNow(args: readonly string[], { cwd, ...variables }: RunEnvironment): Promise<CliResult> {
  if (variables.LAB_INTERRUPT?.startsWith('kill') && !vi.isMockFunction(Reflect.get(process, 'kill')))
    throw new Error('this would kill the worker; use runLabProcess');
  const before = { cwd: process.cwd(), env: { ...process.env }, argv: process.argv, umask: process.umask(0o022) };
  const [stdout, stderr] = [createRecorder(), createRecorder()];
  const streams = { stdin: Readable.from([]), stdout: stdout.stream, stderr: stderr.stream };
  const spies = (['stdin', 'stdout', 'stderr'] as const).map((name) =>
    vi.spyOn<Record<typeof name, Stream>, typeof name>(process, name, 'get').mockReturnValue(streams[name]),
  );
  try {
    process.chdir(cwd);
    setEnvironment({ ...createTestEnvironment(cwd), ...variables });
    process.argv = [process.execPath, '', ...args];
    resetProgressLine();
    await main(process.argv);
    return { code: Number(process.exitCode ?? 0), signal: null, stdout: stdout.text(), stderr: stderr.text() };
  } finally {
    for (const spy of spies) spy.mockRestore();
    process.exitCode = undefined;
    setHintSelection({});
    process.argv = before.argv;
    process.umask(before.umask);
    setEnvironment(before.env);
    process.chdir(before.cwd);
    removeDebugOption(await buildCliProgram((name) => args.slice(0, 4).includes(name)));
  }
}

/** Keeps the time before this call from counting as a slow read, or as silence that needs a heartbeat. */
function resetProgressLine(): void {
  readProgressLine.hide(false);
  const sink = createRecorder().stream;
  readProgressLine.eraseBeforeWrites(sink);
  sink.write('');
}

/** Removes the `--debug` option that `main` adds, because calls and tests share the command objects. */
function removeDebugOption(command: Command): void {
  Object.assign(command, { options: command.options.filter(({ long }) => long !== '--debug') });
  (command as unknown as EventEmitter).removeAllListeners('option:debug');
  command.commands.forEach(removeDebugOption);
}

function createRecorder() {
  const chunks: Buffer[] = [];
  const stream = new Writable({
    write(chunk: Buffer, _encoding, callback) {
      chunks.push(chunk);
      callback();
    },
  });
  return { stream, text: () => Buffer.concat(chunks).toString() };
}

/** Changes `process.env` in place, because a new object would not reach os.tmpdir() and os.homedir(). */
function setEnvironment(desired: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env))
    if (desired[name] === undefined) Reflect.deleteProperty(process.env, name);
  for (const [name, value] of Object.entries(desired)) if (value !== undefined) process.env[name] = value;
}

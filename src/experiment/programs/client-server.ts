import { setMaxListeners } from 'node:events';
import { InterruptedError } from '../../model/errors.ts';
import type { Argv } from '../../model/host.ts';
import { type ProgramResult, runUserProgram } from './run-program.ts';

/* The process that client-runner.ts starts. It announces itself, then runs a program for each message. */

export interface ClientRunRequest {
  readonly id: number;
  readonly argv: Argv;
  /** Added to this process's environment. */
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutMs: number;
}

export interface ClientRunResponse {
  readonly id: number;
  readonly result: ProgramResult;
}

const disconnected = new AbortController();
setMaxListeners(0, disconnected.signal);
// Reading process.env is slow.
const baseEnv = { ...process.env };

async function serve({ id, argv, env, timeoutMs }: ClientRunRequest): Promise<void> {
  try {
    const result = await runUserProgram(argv, { ...baseEnv, ...env }, timeoutMs, disconnected.signal);
    // If lab has just gone, nobody needs the result.
    process.send?.({ id, result } satisfies ClientRunResponse, () => {});
  } catch (error) {
    if (!(error instanceof InterruptedError)) throw error;
  }
}

/* eslint-disable no-restricted-properties -- This process is lab's own, even if lab is used as a library. */
// This kills the running programs, even if lab has been killed.
process.on('disconnect', () => disconnected.abort());
process.on('message', (request: ClientRunRequest) => void serve(request));
process.send?.('ready');

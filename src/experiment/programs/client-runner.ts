import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { startProgram } from '../../hosts/programs.ts';
import { assertNotInterrupted } from '../../labs/session.ts';
import { LabError } from '../../model/errors.ts';
import type { ClientRunRequest, ClientRunResponse } from './client-server.ts';
import type { ProgramResult } from './run-program.ts';
import type { TestEnvironment } from './test-environment.ts';

/** Runs short programs in a test environment, many times per second. */
export interface ClientRunner {
  /**
   * Like `runUserProgram`.
   * @throws InterruptedError
   * @throws LabError if the runner or the access to the lab's network has been lost
   */
  readonly run: (request: Omit<ClientRunRequest, 'id'>) => Promise<ProgramResult>;
  /** Kills the programs that are still running. */
  readonly close: () => void;
}

/**
 * Starts a small process that enters the environment once, and starts all programs there. Forking lab itself is
 * slower than running a typical client, and blocks the event loop that times the responses.
 * @throws LabError if the process does not start
 */
export async function startClientRunner(
  { env, wrap, tunnel }: TestEnvironment,
  signal?: AbortSignal,
): Promise<ClientRunner> {
  const server = fileURLToPath(import.meta.resolve('#client-server'));
  const program = startProgram(wrap([process.execPath, server]), {
    env,
    extendEnv: false,
    ipc: true,
    stdin: 'ignore',
    stdout: 'ignore',
    buffer: { stderr: true },
  });
  const child = program.nodeChildProcess;
  const waiting = new Map<number, PromiseWithResolvers<ProgramResult>>();
  let nextId = 0;
  const ended = program.then(({ stderr, shortMessage }): never => {
    signal?.removeEventListener('abort', close);
    assertNotInterrupted({ signal });
    throw new LabError(`the process that runs the clients has ended: ${stderr.trim() || (shortMessage ?? 'closed')}`);
  });
  ended.catch((error: unknown) => waiting.forEach(({ reject }) => reject(error)));
  function close(): void {
    if (child.connected) child.disconnect();
  }

  await Promise.race([once(child, 'message'), ended]);
  signal?.addEventListener('abort', close);
  child.on('message', ({ id, result }: ClientRunResponse) => {
    waiting.get(id)?.resolve(result);
    waiting.delete(id);
  });
  return {
    async run(request) {
      assertNotInterrupted({ signal });
      tunnel?.assertOpen();
      if (!child.connected) return ended;
      const id = nextId++;
      const response = Promise.withResolvers<ProgramResult>();
      waiting.set(id, response);
      // If the message cannot be sent, `ended` reports why.
      child.send({ id, ...request } satisfies ClientRunRequest, () => {});
      return response.promise;
    },
    close,
  };
}

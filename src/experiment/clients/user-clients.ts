import { relative, resolve } from 'node:path';
import { findAgentErrorLines } from '../history/error-lines.ts';
import type { ClientRunner } from '../programs/client-runner.ts';
import { maxMultiplexedRequests } from '../programs/shared-logins.ts';
import type { Argv } from '../../model/host.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import type { ClientConfig } from './client-options.ts';
import { requestTimeoutMs } from './request-pacer.ts';
import {
  type ClientRequestSender,
  type JepsenHistoryLine,
  type RunningClients,
  startClients,
} from './start-clients.ts';
import { assertDefined } from '../../util/assert-defined.ts';

/** How much of the end of each output stream is searched for the reason of a failure. */
const maxErrorCharacters = 20_000;

/**
 * Starts the user's programs as clients.
 * @param log - receives the start and the end of each request
 * @throws LabError if the first write or read fails
 * @throws InterruptedError
 */
export function startUserClients(
  { write, read, maxDowntime }: ClientConfig,
  { env }: TestEnvironment,
  runner: ClientRunner,
  log: (line: JepsenHistoryLine) => void,
  signal?: AbortSignal,
): Promise<RunningClients> {
  let freeSessions = maxMultiplexedRequests;
  async function run(argv: Argv) {
    // Clear LAB_CALLS so that the report does not list the clients' ssh calls as test activity.
    const runAs = (LAB_CLIENT: string) =>
      runner.run({ argv, env: { LAB_CALLS: '', LAB_CLIENT }, timeoutMs: requestTimeoutMs });
    if (freeSessions === 0) return runAs('unshared');
    freeSessions--;
    return runAs('shared').finally(() => freeSessions++);
  }
  const sendRequest: ClientRequestSender = async (number) => {
    const argv: Argv =
      number === undefined ? [resolve(read)] : [resolve(assertDefined(write, 'a writer')), String(number)];
    const { failure, lastLine, stdout, stderr } = await run(argv);
    // Warnings on stderr are no part of a response.
    if (failure === undefined) return { answered: true, message: stdout };
    // The last line is often only advice, such as psql's "Is the server running on that host?".
    const ends = [stdout, stderr].map((text) => text.slice(-maxErrorCharacters)).join('\n');
    const error = lastLine && (findAgentErrorLines(ends).at(-1) ?? lastLine);
    return { answered: false, message: error ?? failure };
  };
  const programs = { read: relative('', read), write: write && relative('', write) };
  const guests = env.LAB_GUESTS?.split(' ') ?? [];
  return startClients({ sendRequest, log, programs, guests, maxDowntimeMs: maxDowntime, signal });
}

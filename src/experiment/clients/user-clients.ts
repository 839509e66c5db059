import { appendFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { pluralize, formatElapsed } from '../../util/text.ts';
import { redactSecrets } from '../../util/redact-secrets.ts';
import { findAgentErrorLines } from '../history/error-lines.ts';
import { writeTrackedFile } from '../report/manifest.ts';
import { getLongestOutageMs } from '../verdict/outages.ts';
import { runUserProgram } from '../programs/run-program.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import type { ClientConfig } from './client-options.ts';
import {
  type ClientRequestSender,
  type JepsenHistoryLine,
  FirstRequestFailedError,
  type RunningClients,
  startClients,
} from './start-clients.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { maskSecretsInData } from '../../model/secrets.ts';

const requestTimeoutMs = 10_000;

/**
 * Starts the user's programs as clients.
 * @param historyPath - the file that their requests are logged to
 * @throws LabError if the first write or read fails
 * @throws InterruptedError
 */
export async function startUserClients(
  { write, read, maxDowntime }: ClientConfig,
  { env, wrap }: TestEnvironment,
  historyPath: string,
  signal?: AbortSignal,
): Promise<RunningClients> {
  writeTrackedFile(historyPath, '');
  // Clear LAB_CALLS so that the report does not list the clients' ssh calls as test activity.
  const clientEnv = { ...env, LAB_CALLS: '', LAB_CLIENT: 'yes' };
  const sendRequest: ClientRequestSender = async (number) => {
    const argv =
      number === undefined ? wrap([resolve(read)]) : wrap([resolve(assertDefined(write, 'a writer')), String(number)]);
    const lines: string[] = [];
    const onLine = (line: string) => void lines.push(line);
    const { failure, lastLine, stdout } = await runUserProgram(argv, clientEnv, requestTimeoutMs, signal, onLine);
    if (failure === undefined) return { answered: true, message: stdout.replace(/\n$/, '') };
    // The last line is often only advice, such as psql's "Is the server running on that host?".
    const error = lastLine && (findAgentErrorLines(lines.join('\n')).at(-1) ?? lastLine);
    return { answered: false, message: redactSecrets(error ?? failure) };
  };
  const began = Date.now();
  const log = (line: JepsenHistoryLine) => appendFileSync(historyPath, `${JSON.stringify(maskSecretsInData(line))}\n`);
  const clients = await startClients(sendRequest, log, write !== undefined).catch((error: unknown) => {
    if (!(error instanceof FirstRequestFailedError)) throw error;
    const program = error.f === 'add' && write ? write : read;
    throw new FirstRequestFailedError(`${relative('', program)}: ${error.message}`, error.f);
  });
  const { operations, listWithOverdue, halt } = clients;
  return {
    began,
    operations,
    listWithOverdue,
    readAll: () => clients.read(maxDowntime),
    halt,
    summary() {
      const requests = operations.filter(({ f }) => f === (write === undefined ? 'read' : 'add'));
      const unanswered = requests.filter(({ answered }) => !answered).length;
      const longestOutage = formatElapsed(getLongestOutageMs(operations));
      return (
        `${pluralize(requests.length, write === undefined ? 'request' : 'write')}, ${unanswered} unanswered; ` +
        `the longest outage was ${longestOutage}`
      );
    },
  };
}

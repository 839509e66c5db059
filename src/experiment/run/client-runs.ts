import { join } from 'node:path';
import type { ClientConfig } from '../clients/client-options.ts';
import type { JepsenHistoryLine, RunningClients } from '../clients/start-clients.ts';
import { startUserClients } from '../clients/user-clients.ts';
import type { ClientHistory } from '../history/requests.ts';
import { type ClientRunner, startClientRunner } from '../programs/client-runner.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import { appendToTrackedFile, writeTrackedFile } from '../report/manifest.ts';

/** The runs of the user's clients in one experiment. */
export class ClientRuns {
  readonly #runs: RunningClients[] = [];
  readonly #directory: string;
  readonly #signal: AbortSignal | undefined;
  #runner: ClientRunner | undefined;

  /** @param directory - the report directory, which gets a history file for each run */
  constructor(directory: string, signal?: AbortSignal) {
    this.#directory = directory;
    this.#signal = signal;
  }

  get histories(): readonly ClientHistory[] {
    return this.#runs.map(({ history }) => history);
  }

  /** @throws LabError if the first write or read fails */
  async start(config: ClientConfig, environment: TestEnvironment): Promise<RunningClients> {
    const number = this.#runs.length + 1;
    const path = join(this.#directory, number === 1 ? 'history.jsonl' : `history-${number}.jsonl`);
    writeTrackedFile(path, '');
    const log = (line: JepsenHistoryLine) => appendToTrackedFile(path, `${JSON.stringify(line)}\n`);
    this.#runner ??= await startClientRunner(environment, this.#signal);
    const clients = await startUserClients(config, environment, this.#runner, log, this.#signal);
    this.#runs.push(clients);
    return clients;
  }

  /** @throws any error that ended a run early, other than Ctrl-C */
  async stop(): Promise<void> {
    await Promise.all(this.#runs.map((clients) => clients.stop())).finally(this.#runner?.close);
  }
}

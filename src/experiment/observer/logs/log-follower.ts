import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { unrefChildProcess, killProcessGroup, startProgram } from '../../../hosts/programs.ts';
import type { Argv, HostName, HostPool } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { ReportLogEntry } from '../../history/log-entry.ts';
import followLogsScript from './follow-logs.sh';
import { HostJournal } from './host-journal.ts';

/** How often to measure the host's clock offset. */
const clockSyncIntervalMs = 5000;

/** How long `stop` waits for a host, which may be powered off. */
const stopTimeoutMs = 3000;

/**
 * Streams a host's logs during a test, because a fenced guest loses the last few seconds of its log files. Does not
 * keep the Node process alive, except during `stop`.
 */
export class LogFollower {
  /** The lines of the cluster stack's log files. */
  readonly clusterLog = new Set<string>();
  readonly host: HostName;
  readonly #journal: HostJournal;
  readonly #argv: (secondsAgo: number) => Promise<Argv>;
  readonly #abortController = new AbortController();
  readonly #ended: Promise<void>;
  #pid: number | undefined;
  #gaveUp = false;

  /**
   * @param since - where to start in the journal, in epoch milliseconds
   * @param journal - the result of `buildJournalArgv`
   */
  constructor(hosts: Pick<HostPool, 'argv'>, host: HostName, since: number, journal: Argv) {
    this.host = host;
    this.#journal = new HostJournal(host, since);
    this.#argv = (secondsAgo) => hosts.argv(host, sh(followLogsScript, String(secondsAgo), ...journal), false);
    this.#ended = this.#follow();
  }

  get journal(): readonly ReportLogEntry[] {
    return this.#journal.entries;
  }

  /** Reads the remaining output and disconnects. */
  async stop(): Promise<void> {
    this.#abortController.abort();
    const waiting = new AbortController();
    await Promise.race([this.#ended, setTimeout(stopTimeoutMs, undefined, waiting)]);
    waiting.abort();
    this.#gaveUp = true;
    this.disconnect();
  }

  /**
   * Reconnects whenever the connection drops, until the logs are complete. Errors are expected because tests power
   * guests off.
   */
  async #follow(): Promise<void> {
    const { signal } = this.#abortController;
    while (!(await this.#connect().catch(() => false)) && !this.#gaveUp) {
      // `stop` interrupts the long delay. Retry faster from then on, since its timeout is short.
      const pause = signal.aborted ? setTimeout(100) : setTimeout(1000, undefined, { signal, ref: false });
      await pause.catch(() => undefined);
    }
  }

  /**
   * Reads the logs until the connection drops or the script exits.
   * @returns whether the script exited normally, meaning that the logs are complete
   */
  async #connect(): Promise<boolean> {
    const secondsAgo = Math.ceil((Date.now() - this.#journal.lastEntryAt) / 1000);
    const child = startProgram(await this.#argv(secondsAgo));
    this.#pid = child.pid;
    unrefChildProcess(child);
    let requestedAt = 0;
    const requestTime = () => {
      requestedAt = Date.now();
      child.stdin.write('\n');
    };
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (/^\d+\.\d+$/.test(line)) this.#journal.updateClockOffset(Number(line), requestedAt, Date.now());
      else this.#journal.add(line, Date.now());
    });
    // A power loss leaves NUL bytes in files that were being written.
    createInterface({ input: child.stderr }).on('line', (line) => this.clusterLog.add(line.replaceAll('\0', '')));
    requestTime();
    const timer = setInterval(requestTime, clockSyncIntervalMs).unref();
    const endInput = () => child.stdin.end();
    const { signal } = this.#abortController;
    if (signal.aborted) endInput();
    signal.addEventListener('abort', endInput);
    const { exitCode } = await child;
    clearInterval(timer);
    signal.removeEventListener('abort', endInput);
    return exitCode === 0;
  }

  /** Drops the connection. The follower reconnects unless it has been stopped. */
  readonly disconnect = () => killProcessGroup(this.#pid, 'SIGKILL');
}

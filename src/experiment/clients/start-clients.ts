import { setTimeout } from 'node:timers/promises';
import { InterruptedError, LabError } from '../../model/errors.ts';
import {
  type ClientOperation,
  type ClientHistory,
  listSuccessfulReads,
  listAcknowledgedWrites,
  minSteadySuccesses,
} from '../history/requests.ts';
import { type RequestSource, waitForRequests } from './request-source.ts';

/** A history line in the format that Jepsen's checkers read. */
export interface JepsenHistoryLine {
  /** `invoke`: the request started. `ok`: it succeeded. `info`: no response, so a write may have succeeded. */
  readonly type: 'invoke' | 'ok' | 'info';
  readonly f: 'add' | 'read';
  /**
   * The key-value pair that Jepsen expects. The key is always 0; the value is the number written or the numbers
   * read.
   */
  readonly value: readonly [0, number | readonly number[] | null];
  readonly process: number;
  /** In nanoseconds. */
  readonly time: number;
  readonly index: number;
}

/** Writes the given number, or reads all numbers if none is given. `message` is the client program's output. */
export type ClientRequestSender = (
  number?: number,
) => Promise<{ readonly answered: boolean; readonly message: string }>;

/** How many writes, and how many reads, may be in progress at once while the service responds. */
const clientCount = 3;

/** In an outage, all clients may be stuck in a timeout. Further requests then detect the recovery at this interval. */
const outageIntervalMs = 250;

/** A request that takes this long is probably caught in an outage. */
const hangMs = 1000;

/** A request uses about this fraction of the time until the next one. */
const cpuShare = 1 / 3;

/**
 * Returns the time from the start of one request to the start of the next in the same stream. The clients share the
 * CPUs with the guests, so without a rate limit they would slow down the failover that they measure. The fastest
 * request approximates the CPU time of one, so the clients use about a third of a CPU, or more at the minimum rate.
 * @param hasRecovered - set if there is no failover left to slow down, and a verdict only needs more successes
 */
export const getRequestIntervalMs = (fastestRequestMs: number, hasRecovered = false): number =>
  Math.min(500, Math.max(30, hasRecovered ? fastestRequestMs : fastestRequestMs / cpuShare));

/**
 * Each client run writes numbers from a previously unused range of this size, so that a test can start its own
 * clients.
 */
const rangeSize = 1_000_000;

/** The clients' initial request failed, before any fault was injected. */
export class FirstRequestFailedError extends LabError {}

/** A handle to the user's running client programs. */
export interface RunningClients extends RequestSource {
  /** All requests so far. */
  readonly history: ClientHistory;
  /** Returns a source for only the requests from now on. The clients keep running when it stops. */
  readonly fromNow: () => RequestSource;
}

/** How `startClients` sends and logs requests. */
export interface ClientLoopOptions {
  readonly sendRequest: ClientRequestSender;
  readonly log: (line: JepsenHistoryLine) => void;
  /** The clients' names, for error messages. Read-only clients, which only test availability, have no `write`. */
  readonly programs: { readonly read: string; readonly write?: string };
  readonly maxDowntimeMs: number;
  readonly signal?: AbortSignal;
}

/**
 * Starts clients that write numbers and read them back until they are stopped.
 * @throws LabError if the first write or read fails, and any error from `sendRequest`
 */
export async function startClients(options: ClientLoopOptions): Promise<RunningClients> {
  const { maxDowntimeMs, signal } = options;
  const requests = new RequestRecorder(options);
  const { operations } = requests;
  const history = { operations, began: Date.now(), maxDowntimeMs };
  await requests.initialize();
  const { stop, hasFailed } = sendUntilStopped(requests);

  /** @param since - when the source starts, in milliseconds since the clients did */
  const createSource = (since: number, stopSource: () => Promise<void>): RequestSource => {
    const earlierWrites = since > 0 ? listSurvivingWrites(operations) : undefined;
    // A read that is already in progress need not return all the earlier writes, so it is left out.
    const isIncluded = ({ f, from, to }: ClientOperation) => (f === 'read' ? from : to) >= since;
    const toRequests = (all: readonly ClientOperation[]) => ({
      clients: { ...history, operations: all.filter(isIncluded), earlierWrites },
    });
    return {
      async measure(isEnough, isFinal) {
        requests.isMeasuring = true;
        const isDone = () => hasFailed() || isEnough(toRequests(requests.listWithOverdue()));
        await waitForRequests(isDone, maxDowntimeMs, signal);
        requests.isMeasuring = false;
        // Without requests, there is nothing to judge.
        if (hasFailed()) await stop();
        if (isFinal) await stopSource();
        await requests.readUntilAnswered(maxDowntimeMs);
        return toRequests(operations);
      },
      stop: stopSource,
    };
  };
  return { ...createSource(0, stop), history, fromNow: () => createSource(requests.now(), () => Promise.resolve()) };
}

/** Returns the numbers that were acknowledged, except for those that the latest read has already shown to be lost. */
function listSurvivingWrites(operations: readonly ClientOperation[]): readonly number[] {
  const reads = listSuccessfulReads(operations).toSorted((a, b) => a.from - b.from);
  const { from: readFrom = 0, numbers: read } = reads.at(-1) ?? {};
  const stored = new Set(read);
  return listAcknowledgedWrites(operations).flatMap(({ numbers, to }) =>
    numbers.filter((number) => to >= readFrom || stored.has(number)),
  );
}

/**
 * Sends requests in the background.
 * @returns `stop`, which throws any error that ended the requests early, other than Ctrl-C, and `hasFailed`
 */
function sendUntilStopped(requests: RequestRecorder) {
  const stopping = new AbortController();
  const sent = new Set<Promise<unknown>>();
  let failure: Error | undefined;

  async function sendRequests(): Promise<void> {
    while (!stopping.signal.aborted && !failure) {
      for (const f of requests.listDueKinds()) {
        const request: Promise<unknown> = requests.send(f).then(
          () => sent.delete(request),
          (error: unknown) => (failure ??= error as Error),
        );
        sent.add(request);
      }
      const hasRecovered = requests.isMeasuring && requests.operations.at(-1)?.answered;
      const intervalMs = getRequestIntervalMs(requests.fastestMs, hasRecovered);
      await setTimeout(intervalMs, undefined, stopping).catch(() => undefined);
    }
    await Promise.all(sent);
  }
  const ended = sendRequests();
  async function stop(): Promise<void> {
    if (stopping.signal.aborted) return;
    stopping.abort();
    await ended;
    if (failure && !(failure instanceof InterruptedError)) throw failure;
  }
  return { stop, hasFailed: () => failure !== undefined };
}

/** Sends and records the requests of all clients. */
class RequestRecorder {
  /** Sorted by end time. */
  readonly operations: ClientOperation[] = [];
  /** The duration of the fastest request that was answered. */
  fastestMs = Infinity;
  /** Set while a verdict is waiting for requests. */
  isMeasuring = false;
  readonly #options: ClientLoopOptions;
  readonly #startedAt = performance.now();
  /** The numbers that belong to this run. All others are ignored. */
  #range = { first: 0, end: Infinity };
  /** The requests in progress. */
  readonly #pending = new Set<Pick<ClientOperation, 'f' | 'from'>>();
  /** The Jepsen processes that have no request in progress. */
  readonly #idleProcesses: number[] = [];
  #nextProcess = 0;
  #nextValue = 0;
  #nextRead = 0;
  /** How many reads must still succeed after the last one that failed. */
  #readsToConfirm = 0;
  #index = 0;

  constructor(options: ClientLoopOptions) {
    this.#options = options;
  }

  /** Returns the milliseconds since the clients started. */
  now(): number {
    return performance.now() - this.#startedAt;
  }

  /**
   * Picks this run's range and writes its first number.
   * @throws LabError
   */
  async initialize(): Promise<void> {
    const { read, write } = this.#options.programs;
    const sendOrThrow = async (f: ClientOperation['f'], name: string) => {
      const failure = await this.send(f);
      if (failure !== undefined)
        throw new FirstRequestFailedError(`${name} failed before any fault was injected: ${failure}`);
    };
    // Without a writer, any numbers in a response are meaningless.
    if (write === undefined) this.#range = { first: 0, end: 0 };
    await sendOrThrow('read', `${read}: the first read`);
    if (write === undefined) return;
    // Drop this read from the operations because it contains numbers from earlier runs.
    const highest = (this.operations.pop()?.numbers ?? []).reduce((a, b) => Math.max(a, b), -1);
    this.#nextValue = Math.ceil((highest + 1) / rangeSize) * rangeSize;
    this.#range = { first: this.#nextValue, end: this.#nextValue + rangeSize };
    await sendOrThrow('add', `${write}: the first write`);
  }

  /** Returns the kinds of request to start now. */
  listDueKinds(): readonly ClientOperation['f'][] {
    const due = this.#options.programs.write ? { add: true, read: this.#isReadDue() } : { add: false, read: true };
    return (['add', 'read'] as const).filter((f) => due[f] && this.#canSend(f));
  }

  /**
   * Every read returns all numbers, so reads are rarer than writes, and become rarer as the set grows; otherwise an
   * hour-long run would exhaust memory. While writes succeed but reads are in doubt, a read accompanies each write.
   */
  #isReadDue(): boolean {
    const isHanging = this.#listPending('read').some(({ from }) => this.now() - from > hangMs);
    const isInDoubt = this.isMeasuring || isHanging || this.#readsToConfirm > 0;
    const canWrite = this.operations.findLast(({ f }) => f === 'add')?.answered === true;
    return this.#nextValue >= this.#nextRead || (isInDoubt && canWrite);
  }

  /** Requests that are merely slow must not pile up. */
  #canSend(f: ClientOperation['f']): boolean {
    const pending = this.#listPending(f);
    if (pending.length < clientCount) return true;
    const paceMs = this.fastestMs / cpuShare;
    const lastStartAt = Math.max(...pending.map(({ from }) => from));
    const isOutage = this.now() - (this.#findLastAnswered(f)?.to ?? 0) > Math.max(hangMs, paceMs);
    return isOutage && this.now() - lastStartAt >= Math.max(outageIntervalMs, paceMs);
  }

  #listPending(f: ClientOperation['f']) {
    return [...this.#pending].filter((request) => request.f === f);
  }

  #findLastAnswered(f: ClientOperation['f']): ClientOperation | undefined {
    return this.operations.findLast((operation) => operation.f === f && operation.answered);
  }

  /** Returns `operations`, plus the requests in progress that a later one has overtaken, as if they had failed. */
  listWithOverdue(): readonly ClientOperation[] {
    const overdue = [...this.#pending].filter(({ f, from }) => from < (this.#findLastAnswered(f)?.from ?? 0));
    const unanswered = { numbers: [], to: this.now(), answered: false, instance: '' };
    return [...this.operations, ...overdue.map((request) => ({ ...request, ...unanswered }))];
  }

  /** Reads all numbers, retrying until `allowedMs` after the last successful read. */
  async readUntilAnswered(allowedMs: number): Promise<void> {
    const deadline = (this.#findLastAnswered('read')?.to ?? 0) + allowedMs;
    while ((await this.send('read')) !== undefined && this.now() <= deadline) await setTimeout(500);
  }

  /**
   * Sends one request.
   * @returns the client program's output if it failed, otherwise undefined
   */
  async send(f: ClientOperation['f']): Promise<string | undefined> {
    const process = this.#idleProcesses.shift() ?? this.#nextProcess++;
    const number = f === 'add' ? this.#nextValue++ : null;
    if (f === 'read') this.#nextRead = this.#nextValue + Math.max(10, (this.#nextValue - this.#range.first) / 20);
    const from = this.now();
    const logEvent = (type: JepsenHistoryLine['type'], value: number | readonly number[] | null) =>
      this.#options.log({
        type,
        f,
        value: [0, value],
        process,
        time: Math.round(this.now() * 1e6),
        index: this.#index++,
      });
    logEvent('invoke', number);
    const request = { f, from };
    this.#pending.add(request);
    const { answered, message } = await this.#options.sendRequest(number ?? undefined);
    this.#pending.delete(request);
    if (f === 'read') this.#readsToConfirm = answered ? this.#readsToConfirm - 1 : minSteadySuccesses;
    // Jepsen expects a process to stop after an indeterminate request.
    if (answered) this.#idleProcesses.push(process);
    const { first, end } = this.#range;
    const read = (message.match(/\d+/g) ?? []).map(Number).filter((value) => value >= first && value < end);
    if (answered) this.fastestMs = Math.min(this.fastestMs, this.now() - from);
    if (answered) logEvent('ok', number ?? read);
    else logEvent('info', number);
    const numbers = number === null ? read : [number];
    const response = answered ? { instance: number === null ? '' : message } : { instance: '', error: message };
    this.operations.push({ f, numbers, from, to: this.now(), answered, ...response });
    return answered ? undefined : message;
  }
}

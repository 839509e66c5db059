import { setTimeout } from 'node:timers/promises';
import { InterruptedError, LabError } from '../../model/errors.ts';
import type { ClientOperation } from '../history/requests.ts';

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

/** How many requests may be in progress at once while the service responds. */
const clientCount = 3;

/** In an outage, all clients may be stuck in a timeout. Further requests then detect the recovery at this interval. */
const outageIntervalMs = 250;

/** A request uses about this fraction of the time until the next one. */
const cpuShare = 1 / 3;

/**
 * Returns the time from the start of one request to the start of the next, across all clients. The clients share the
 * CPUs with the guests, so without a rate limit they would slow down the failover that they measure. The fastest
 * request approximates the CPU time of one, so the clients use about a third of a CPU, or more at the minimum rate.
 */
export const getRequestIntervalMs = (fastestRequestMs: number): number =>
  Math.min(500, Math.max(30, fastestRequestMs / cpuShare));

/**
 * Each client run writes numbers from a previously unused range of this size, so that a test can start its own
 * clients.
 */
const rangeSize = 1_000_000;

/** The clients' initial request failed, before any fault was injected. */
export class FirstRequestFailedError extends LabError {
  readonly f: ClientOperation['f'];

  constructor(message: string, f: ClientOperation['f']) {
    super(message);
    this.f = f;
  }
}

/**
 * Starts clients that write numbers and read them back until `halt` is called.
 * @param hasWriter - false for read-only clients, which only test availability
 * @throws LabError if the first write or read fails, and any error from `sendRequest`
 */
export async function startClients(
  sendRequest: ClientRequestSender,
  log: (line: JepsenHistoryLine) => void,
  hasWriter = true,
) {
  const requests = new RequestRecorder(sendRequest, log);
  const { operations } = requests;
  await requests.initialize(hasWriter);
  const halting = new AbortController();
  const sent = new Set<Promise<unknown>>();
  let failure: Error | undefined;

  async function sendRequests(): Promise<void> {
    while (!halting.signal.aborted && !failure) {
      if (requests.canSend()) {
        const request: Promise<unknown> = requests.send(hasWriter ? requests.nextKind() : 'read').then(
          () => sent.delete(request),
          (error: unknown) => (failure ??= error as Error),
        );
        sent.add(request);
      }
      await setTimeout(getRequestIntervalMs(requests.fastestMs), undefined, halting).catch(() => undefined);
    }
    await Promise.all(sent);
  }
  const ended = sendRequests();

  /**
   * Reads all numbers, retrying until `allowedMs` after the last response that preceded this call.
   * @returns all requests, ending with this read
   */
  async function read(allowedMs: number): Promise<readonly ClientOperation[]> {
    const deadline = (operations.findLast(({ answered }) => answered)?.to ?? 0) + allowedMs;
    while ((await requests.send('read')) !== undefined) {
      if (requests.now() > deadline) break;
      await setTimeout(500);
    }
    return [...operations];
  }

  /**
   * Stops the clients.
   * @throws any error that terminated a client early, other than Ctrl-C
   */
  async function halt(): Promise<void> {
    if (halting.signal.aborted) return;
    halting.abort();
    await ended;
    if (failure && !(failure instanceof InterruptedError)) throw failure;
  }

  return { operations, listWithOverdue: () => requests.listWithOverdue(), read, halt };
}

/** Sends and records the requests of all clients. */
class RequestRecorder {
  /** Sorted by end time. */
  readonly operations: ClientOperation[] = [];
  /** The duration of the fastest request that was answered. */
  fastestMs = Infinity;
  readonly #sendRequest: ClientRequestSender;
  readonly #log: (line: JepsenHistoryLine) => void;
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
  #index = 0;

  constructor(sendRequest: ClientRequestSender, log: (line: JepsenHistoryLine) => void) {
    this.#sendRequest = sendRequest;
    this.#log = log;
  }

  /** Returns the milliseconds since the clients started. */
  now(): number {
    return performance.now() - this.#startedAt;
  }

  /**
   * Picks this run's range and writes its first number.
   * @throws LabError
   */
  async initialize(hasWriter: boolean): Promise<void> {
    const sendOrThrow = async (f: ClientOperation['f'], name: string) => {
      const failure = await this.send(f);
      if (failure !== undefined)
        throw new FirstRequestFailedError(`the first ${name} failed before any fault was injected: ${failure}`, f);
    };
    // Without a writer, any numbers in a response are meaningless.
    if (!hasWriter) this.#range = { first: 0, end: 0 };
    await sendOrThrow('read', 'read');
    if (!hasWriter) return;
    // Drop this read from the operations because it contains numbers from earlier runs.
    const highest = (this.operations.pop()?.numbers ?? []).reduce((a, b) => Math.max(a, b), -1);
    this.#nextValue = Math.ceil((highest + 1) / rangeSize) * rangeSize;
    this.#range = { first: this.#nextValue, end: this.#nextValue + rangeSize };
    await sendOrThrow('add', 'write');
  }

  /** Checks whether another request may start. Requests that are merely slow must not pile up. */
  canSend(): boolean {
    if (this.#pending.size < clientCount) return true;
    const paceMs = this.fastestMs / cpuShare;
    const lastAnswerAt = this.operations.findLast(({ answered }) => answered)?.to ?? 0;
    const lastStartAt = Math.max(...[...this.#pending].map(({ from }) => from));
    const isOutage = this.now() - lastAnswerAt > Math.max(1000, paceMs);
    return isOutage && this.now() - lastStartAt >= Math.max(outageIntervalMs, paceMs);
  }

  /** Implements `RunningClients.listWithOverdue`. */
  listWithOverdue(): readonly ClientOperation[] {
    const lastStartAt = this.operations.findLast(({ answered }) => answered)?.from ?? 0;
    const overdue = [...this.#pending].filter(({ from }) => from < lastStartAt);
    const unanswered = { numbers: [], to: this.now(), answered: false, instance: '' };
    return [...this.operations, ...overdue.map((request) => ({ ...request, ...unanswered }))];
  }

  /**
   * Chooses between a write and a read. Every read returns all numbers, so reads become rarer as the set grows;
   * otherwise an hour-long run would exhaust memory.
   */
  nextKind(): ClientOperation['f'] {
    if (this.#nextValue < this.#nextRead) return 'add';
    this.#nextRead = this.#nextValue + Math.max(10, (this.#nextValue - this.#range.first) / 20);
    return 'read';
  }

  /**
   * Sends one request.
   * @returns the client program's output if it failed, otherwise undefined
   */
  async send(f: ClientOperation['f']): Promise<string | undefined> {
    const process = this.#idleProcesses.shift() ?? this.#nextProcess++;
    const number = f === 'add' ? this.#nextValue++ : null;
    const from = this.now();
    const logEvent = (type: JepsenHistoryLine['type'], value: number | readonly number[] | null) =>
      this.#log({ type, f, value: [0, value], process, time: Math.round(this.now() * 1e6), index: this.#index++ });
    logEvent('invoke', number);
    const request = { f, from };
    this.#pending.add(request);
    const { answered, message } = await this.#sendRequest(number ?? undefined);
    this.#pending.delete(request);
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

/** A handle to the user's running client programs. */
export interface RunningClients {
  /** The start time, in epoch milliseconds. Request times are relative to it. */
  readonly began: number;
  /** All requests so far, sorted by end time. */
  readonly operations: readonly ClientOperation[];
  /** Returns `operations`, plus the requests in progress that a later one has overtaken, as if they had failed. */
  readonly listWithOverdue: () => readonly ClientOperation[];
  /**
   * Retries a read until it succeeds or times out.
   * @returns all requests, ending with that read
   * @throws InterruptedError
   */
  readonly readAll: () => Promise<readonly ClientOperation[]>;
  /** Stops the clients. `readAll` still works afterwards. */
  readonly halt: () => Promise<void>;
  /** Returns a one-sentence summary of all requests. */
  readonly summary: () => string;
}

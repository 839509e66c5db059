import { setTimeout } from 'node:timers/promises';
import { InterruptedError, LabError } from '../../model/errors.ts';

/** A client request that either writes one number (`add`) or reads all numbers (`read`). */
export interface ClientOperation {
  readonly f: 'add' | 'read';
  readonly numbers: readonly number[];
  /** The request's start (`from`) and end (`to`), in milliseconds since the clients started. */
  readonly from: number;
  readonly to: number;
  /** Whether the service responded. An unacknowledged write may still have succeeded. */
  readonly answered: boolean;
  /** The service instance that acknowledged a write. Empty if the client program does not print it. */
  readonly instance: string;
}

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

/** The number of concurrent clients. */
const clientCount = 3;

/**
 * Returns the time from the start of one request to the start of the next, across all clients. The clients share the
 * CPUs with the guests, so without a rate limit they would slow down the failover that they measure. The fastest
 * request approximates the CPU time of one, so the clients use about a third of a CPU, or more at the minimum rate.
 */
export const getRequestIntervalMs = (fastestRequestMs: number): number =>
  Math.min(500, Math.max(30, 3 * fastestRequestMs));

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
  let isHalted = false;
  let nextRequestAt = 0;

  async function runClient(process: number): Promise<void> {
    while (!isHalted) {
      if (requests.now() < nextRequestAt) {
        await setTimeout(nextRequestAt - requests.now());
        continue;
      }
      nextRequestAt = requests.now() + getRequestIntervalMs(requests.fastestMs);
      const failure = await requests.send(process, hasWriter ? requests.nextKind() : 'read');
      // Jepsen expects a process to stop after an indeterminate request, so continue under a new process ID.
      if (failure !== undefined) process += clientCount + 1;
    }
  }
  const ended = Promise.allSettled(Array.from({ length: clientCount }, (_, n) => runClient(n)));
  // In the Jepsen history, `read` appears as an additional client.
  let reader = clientCount;

  /**
   * Reads all numbers, retrying until `allowedMs` after the last response that preceded this call.
   * @returns all requests, ending with this read
   */
  async function read(allowedMs: number): Promise<readonly ClientOperation[]> {
    const deadline = (operations.findLast(({ answered }) => answered)?.to ?? 0) + allowedMs;
    while ((await requests.send(reader, 'read')) !== undefined) {
      if (requests.now() > deadline) break;
      await setTimeout(500);
      reader += clientCount + 1;
    }
    return [...operations];
  }

  /**
   * Stops the clients.
   * @throws any error that terminated a client early, other than Ctrl-C
   */
  async function halt(): Promise<void> {
    if (isHalted) return;
    isHalted = true;
    for (const result of await ended)
      if (result.status === 'rejected' && !(result.reason instanceof InterruptedError)) throw result.reason;
  }

  return { operations, read, halt };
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
      const failure = await this.send(0, f);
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
  async send(process: number, f: ClientOperation['f']): Promise<string | undefined> {
    const number = f === 'add' ? this.#nextValue++ : null;
    const from = this.now();
    const logEvent = (type: JepsenHistoryLine['type'], value: number | readonly number[] | null) =>
      this.#log({ type, f, value: [0, value], process, time: Math.round(this.now() * 1e6), index: this.#index++ });
    logEvent('invoke', number);
    const { answered, message } = await this.#sendRequest(number ?? undefined);
    const { first, end } = this.#range;
    const read = (message.match(/\d+/g) ?? []).map(Number).filter((value) => value >= first && value < end);
    if (answered) this.fastestMs = Math.min(this.fastestMs, this.now() - from);
    if (answered) logEvent('ok', number ?? read);
    else logEvent('info', number);
    const numbers = number === null ? read : [number];
    this.operations.push({ f, numbers, from, to: this.now(), answered, instance: number === null ? '' : message });
    return answered ? undefined : message;
  }
}

/** A handle to the user's running client programs. */
export interface RunningClients {
  /** The start time, in epoch milliseconds. Request times are relative to it. */
  readonly began: number;
  /** All requests so far, sorted by end time. */
  readonly operations: readonly ClientOperation[];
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

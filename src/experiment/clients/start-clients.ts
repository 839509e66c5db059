import { setTimeout } from 'node:timers/promises';
import { InterruptedError, LabError } from '../../model/errors.ts';
import {
  type ClientOperation,
  type ClientHistory,
  listSuccessfulReads,
  listAcknowledgedWrites,
} from '../history/requests.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { findInstanceId } from './instance-id.ts';
import { type PendingRequest, RequestPacer } from './request-pacer.ts';
import { type RequestSource, waitForRequests } from './request-source.ts';
import { WriteValues } from './write-values.ts';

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
  /** The names of the lab's guests, with one of which an instance's ID starts. */
  readonly guests: readonly string[];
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
        requests.pacer.isMeasuring = true;
        const isDone = () => hasFailed() || isEnough(toRequests(requests.listWithOverdue()));
        await waitForRequests(isDone, maxDowntimeMs, signal);
        requests.pacer.isMeasuring = false;
        // Without requests, there is nothing to judge.
        if (hasFailed()) await stop();
        if (isFinal) await stopSource();
        const finalRead = await requests.readUntilAnswered(maxDowntimeMs);
        // Other requests may have ended while the read was parsed.
        const measured = operations.slice(0, operations.lastIndexOf(finalRead) + 1);
        const writes = listAcknowledgedWrites(measured).filter(
          (write) => isIncluded(write) && write.to < finalRead.from,
        );
        const expected = [...(earlierWrites ?? []), ...writes.flatMap(({ numbers }) => numbers)];
        return toRequests([...measured, ...(await readLateWrites(requests, finalRead, expected))]);
      },
      stop: stopSource,
    };
  };
  return { ...createSource(0, stop), history, fromNow: () => createSource(requests.now(), () => Promise.resolve()) };
}

/** How long a lagging replica has after the final read to show a write, before the write counts as lost. */
const catchUpMs = 5000;

/**
 * Reads again while expected numbers are missing, since the final read follows the last write at once.
 * @returns the last successful read, if there was any
 */
async function readLateWrites(
  requests: RequestRecorder,
  finalRead: ClientOperation,
  expected: readonly number[],
): Promise<readonly ClientOperation[]> {
  if (!finalRead.answered) return [];
  const wanted = new Set(expected);
  let latest = finalRead;
  while (!wanted.isSubsetOf(new Set(latest.numbers)) && requests.now() < finalRead.to + catchUpMs) {
    await setTimeout(500);
    const read = await requests.readUntilAnswered(0);
    if (read.answered) latest = read;
  }
  return latest === finalRead ? [] : [latest];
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
      await setTimeout(requests.pacer.intervalMs, undefined, stopping).catch(() => undefined);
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
  readonly pacer: RequestPacer;
  readonly #options: ClientLoopOptions;
  readonly #startedAt = performance.now();
  /** Undefined without a writer, since any numbers in a response are then meaningless. */
  readonly #values?: WriteValues;
  /** The Jepsen processes that have no request in progress. */
  readonly #idleProcesses: number[] = [];
  #nextProcess = 0;
  #index = 0;
  /** Set while `readUntilAnswered` waits for its turn, which other reads must not take. */
  #isReadWaiting = false;

  constructor(options: ClientLoopOptions) {
    const hasWriter = options.programs.write !== undefined;
    this.#options = options;
    this.#values = hasWriter ? new WriteValues() : undefined;
    this.pacer = new RequestPacer(hasWriter);
  }

  /** Returns the milliseconds since the clients started. */
  now(): number {
    return performance.now() - this.#startedAt;
  }

  /**
   * Reads which numbers are in use, and writes this run's first one.
   * @throws LabError
   */
  async initialize(): Promise<void> {
    const { read, write } = this.#options.programs;
    const assertAnswered = ({ answered, error = '' }: ClientOperation, name: string) => {
      if (!answered) throw new FirstRequestFailedError(`${name} failed before any fault was injected: ${error}`);
    };
    assertAnswered(await this.send('read'), `${read}: the first read`);
    if (write === undefined) return;
    // This read precedes all writes, so it shows nothing about them.
    this.operations.pop();
    const firstWrite = await this.send('add');
    assertAnswered(firstWrite, `${write}: the first write (of the number ${firstWrite.numbers.join()})`);
  }

  /** Returns the kinds of request to start now. */
  listDueKinds(): readonly ClientOperation['f'][] {
    return this.pacer.listDueKinds(this.now()).filter((f) => f === 'add' || !this.#isReadWaiting);
  }

  /** Returns `operations`, plus the requests in progress that a later one has overtaken, as if they had failed. */
  listWithOverdue(): readonly ClientOperation[] {
    const unanswered = { numbers: [], to: this.now(), answered: false, instance: '' };
    return [...this.operations, ...this.pacer.listOverdue().map((request) => ({ ...request, ...unanswered }))];
  }

  /** Reads all numbers, retrying until `allowedMs` after the last successful read. Returns the last attempt. */
  async readUntilAnswered(allowedMs: number): Promise<ClientOperation> {
    const deadline = (listSuccessfulReads(this.operations).at(-1)?.to ?? 0) + allowedMs;
    for (;;) {
      this.#isReadWaiting = true;
      while (!this.pacer.hasRoom('read', this.now())) await setTimeout(20);
      this.#isReadWaiting = false;
      const read = await this.send('read');
      if (read.answered || this.now() > deadline) return read;
      await setTimeout(500);
    }
  }

  /** Sends one request, and records it. */
  async send(f: ClientOperation['f']): Promise<ClientOperation> {
    const process = this.#idleProcesses.shift() ?? this.#nextProcess++;
    const number = f === 'add' ? assertDefined(this.#values, 'a writer').next() : null;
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
    const request = this.pacer.start(f, this.now());
    let answered = false;
    try {
      const operation = await this.#perform(request, number);
      answered = operation.answered;
      // Jepsen expects a process to stop after an indeterminate request.
      if (answered) this.#idleProcesses.push(process);
      if (answered) logEvent('ok', number ?? operation.numbers);
      else logEvent('info', number);
      // Later requests may have been recorded while a large read was parsed.
      this.operations.splice(this.operations.findLastIndex(({ to }) => to <= operation.to) + 1, 0, operation);
      return operation;
    } finally {
      this.pacer.finish(request, answered, this.now());
    }
  }

  /** Runs a client and parses its output. The request ends before that, so parsing is no part of the response time. */
  async #perform(request: PendingRequest, number: number | null): Promise<ClientOperation> {
    const { answered, message } = await this.#options.sendRequest(number ?? undefined);
    const operation = { ...request, to: this.now(), answered, numbers: number === null ? [] : [number], instance: '' };
    if (!answered) return { ...operation, error: message };
    if (number !== null) return { ...operation, instance: findInstanceId(message, this.#options.guests) };
    return { ...operation, numbers: (await this.#values?.parseRead(message)) ?? [] };
  }
}

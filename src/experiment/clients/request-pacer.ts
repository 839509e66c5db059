import { type ClientOperation, minSteadySuccesses } from '../history/requests.ts';

type RequestKind = ClientOperation['f'];

/** A request in progress. */
export type PendingRequest = Pick<ClientOperation, 'f' | 'from'>;

/** A client program is killed after this long. */
export const requestTimeoutMs = 10_000;

/** How many writes, and how many reads, may be in progress at once while the service responds. */
const clientCount = 3;

/** In an outage, all clients may be stuck in a timeout. Further requests then detect the recovery at this interval. */
const outageIntervalMs = 250;

/** A request that takes this long is probably caught in an outage, unless its kind is always slow. */
const hangMs = 1000;

/** A request uses at most about this fraction of the time until the next one. */
const cpuShare = 1 / 3;

/** A sufficient resolution for an outage. Clients that are fast enough to reach it use only half of `cpuShare`. */
const preciseIntervalMs = 200;

/** More writes make a loss easier to find. Reads alone only time an outage, so the probe's rate is enough. */
const minIntervalMs = { writes: 30, reads: 100 };

/** How many of the latest responses show how long a request usually takes. Reads slow down as the data grows. */
const recentCount = 5;

/**
 * Returns the time from the start of one request to the start of the next in the same stream. The clients share the
 * CPUs with the guests, so without a rate limit they would slow down the failover that they measure. The fastest
 * request approximates the CPU time of one, so they use a sixth to a third of a CPU, or more at the minimum rate.
 * @param hasRecovered - set if there is no failover left to slow down, and a verdict only needs more successes
 */
export function getRequestIntervalMs(
  fastestRequestMs: number,
  { hasWriter = true, hasRecovered = false } = {},
): number {
  const paceMs = fastestRequestMs / cpuShare;
  const usualMs = Math.max(paceMs, Math.min(2 * paceMs, preciseIntervalMs));
  const intervalMs = hasRecovered ? Math.min(usualMs, Math.max(fastestRequestMs, minIntervalMs.reads)) : usualMs;
  return Math.min(500, Math.max(hasWriter ? minIntervalMs.writes : minIntervalMs.reads, intervalMs));
}

/** The requests of one kind. Times are in milliseconds since the clients started. */
class PacedStream {
  readonly pending = new Set<PendingRequest>();
  startedCount = 0;
  lastStartAt = -Infinity;
  lastAnswered?: { readonly from: number; readonly to: number };
  #recentDurationsMs: readonly number[] = [];

  /** The duration of the fastest recent request, which no outage has delayed. 0 until one is answered. */
  get usualMs(): number {
    return this.#recentDurationsMs.length > 0 ? Math.min(...this.#recentDurationsMs) : 0;
  }

  /** The time between starts at which these requests keep to their share of a CPU. */
  get paceMs(): number {
    return this.usualMs / cpuShare;
  }

  addResponse(from: number, to: number): void {
    this.lastAnswered = { from, to };
    this.#recentDurationsMs = [...this.#recentDurationsMs, to - from].slice(-recentCount);
  }

  /** Checks whether a wait is too long to be just a slow request. */
  isHanging(waitMs: number): boolean {
    return waitMs > Math.max(hangMs, this.paceMs);
  }

  /** Requests that are merely slow must not pile up: even on one CPU, they all end within half of the timeout. */
  hasRoom(now: number): boolean {
    const limit = Math.max(1, Math.min(clientCount, Math.floor(requestTimeoutMs / 2 / this.usualMs)));
    if (this.pending.size < limit) return true;
    const lastPendingAt = Math.max(...this.pending.values().map(({ from }) => from));
    const isOutage = this.isHanging(now - (this.lastAnswered?.to ?? 0));
    return isOutage && now - lastPendingAt >= Math.max(outageIntervalMs, this.paceMs);
  }
}

/** Decides when the clients send their requests. Times are in milliseconds since the clients started. */
export class RequestPacer {
  /** Set while a verdict is waiting for requests. */
  isMeasuring = false;
  readonly #hasWriter: boolean;
  readonly #streams = { add: new PacedStream(), read: new PacedStream() };
  /** The duration of the fastest request that was answered. */
  #fastestMs = Infinity;
  #wasLastRequestAnswered = false;
  #wasLastWriteAnswered = false;
  /** The number of writes after which the next read is due. */
  #nextRead = 0;
  /** How many reads must still succeed after the last one that failed. */
  #readsToConfirm = 0;

  constructor(hasWriter: boolean) {
    this.#hasWriter = hasWriter;
  }

  /** How long to wait between two calls of `listDueKinds`. */
  get intervalMs(): number {
    const hasRecovered = this.isMeasuring && this.#wasLastRequestAnswered;
    return getRequestIntervalMs(this.#fastestMs, { hasWriter: this.#hasWriter, hasRecovered });
  }

  /** Returns the kinds of request to start now. */
  listDueKinds(now: number): readonly RequestKind[] {
    const due = { add: this.#hasWriter, read: !this.#hasWriter || this.#isReadDue(now) };
    return (['add', 'read'] as const).filter((f) => due[f] && this.hasRoom(f, now));
  }

  /** Checks whether another request can start without delaying those in progress too much. */
  hasRoom(f: RequestKind, now: number): boolean {
    return this.#streams[f].hasRoom(now);
  }

  /** Records the start of a request. */
  start(f: RequestKind, now: number): PendingRequest {
    const request = { f, from: now };
    const stream = this.#streams[f];
    stream.pending.add(request);
    stream.startedCount++;
    stream.lastStartAt = now;
    const writeCount = this.#streams.add.startedCount;
    if (f === 'read') this.#nextRead = writeCount + Math.max(10, writeCount / 20);
    return request;
  }

  /** Records the end of a request that `start` returned. */
  finish(request: PendingRequest, answered: boolean, now: number): void {
    const { f, from } = request;
    this.#streams[f].pending.delete(request);
    this.#wasLastRequestAnswered = answered;
    if (f === 'add') this.#wasLastWriteAnswered = answered;
    else this.#readsToConfirm = answered ? this.#readsToConfirm - 1 : minSteadySuccesses;
    if (!answered) return;
    this.#streams[f].addResponse(from, now);
    this.#fastestMs = Math.min(this.#fastestMs, now - from);
  }

  /** Returns the requests in progress that a later one has overtaken. */
  listOverdue(): readonly PendingRequest[] {
    return Object.values(this.#streams).flatMap(({ pending, lastAnswered }) =>
      [...pending].filter(({ from }) => from < (lastAnswered?.from ?? 0)),
    );
  }

  /**
   * Every read returns all numbers, so reads are rarer than writes, and become rarer as the set grows; otherwise an
   * hour-long run would exhaust memory. While writes succeed but reads are in doubt, a read accompanies each write.
   */
  #isReadDue(now: number): boolean {
    const { add: writes, read: reads } = this.#streams;
    const isHanging = reads.pending.values().some(({ from }) => reads.isHanging(now - from));
    const isInDoubt = this.isMeasuring || isHanging || this.#readsToConfirm > 0;
    if (isInDoubt && this.#wasLastWriteAnswered) return true;
    return writes.startedCount >= this.#nextRead && now - reads.lastStartAt >= reads.paceMs;
  }
}

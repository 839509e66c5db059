import * as fc from 'fast-check';
import { vi } from 'vitest';
import { requestTimeoutMs } from '../../../src/experiment/clients/request-pacer.ts';
import { type ClientRequestSender, startClients } from '../../../src/experiment/clients/start-clients.ts';
import type { FaultHistory } from '../../../src/experiment/history/fault-history.ts';
import { collectRequests } from '../../../src/experiment/run/measurement.ts';
import { readFormats, writeChatter } from '../client-chatter.ts';
import { buildTestHistory } from '../client-operations.ts';

/* Generates histories by running the real clients, on a fake clock, against a service whose true defect is known. */

/** A service that fails over once, and its client programs. */
export interface StoreTruth {
  /** The rows that the service has before the clients start. */
  readonly rows: readonly bigint[];
  readonly chatter: keyof typeof writeChatter;
  readonly format: keyof typeof readFormats;
  readonly printsId: boolean;
  readonly writeMs: number;
  /** How long a read takes alone. Reads share one CPU. */
  readonly readMs: number;
  /** When the fault begins, after the first write. */
  readonly faultAfterMs: number;
  readonly outageMs: number;
  readonly defect?: 'lost-writes' | 'duplicate-writes' | 'concurrent-writers';
}

const listKeys = <T extends object>(object: T) => Object.keys(object) as (keyof T)[];

const rowArbitrary = fc.oneof(
  fc.constantFrom(2n ** 31n - 1n, 2n ** 53n, 2n ** 63n, 1_799_499_999_123_456_789n, 10n ** 99n),
  fc.bigInt({ min: 0n, max: 3_000_000n }),
  fc.bigInt({ min: 0n, max: 2n ** 32n }),
  fc.bigInt({ min: 0n, max: 10n ** 100n }),
);

export const generateStore = () =>
  fc.record<StoreTruth>({
    rows: fc.array(rowArbitrary, { maxLength: 4 }),
    chatter: fc.constantFrom(...listKeys(writeChatter)),
    format: fc.constantFrom(...listKeys(readFormats)),
    printsId: fc.boolean(),
    writeMs: fc.integer({ min: 30, max: 200 }),
    readMs: fc.constantFrom(50, 400, 900, 1800, 4000, 7000),
    faultAfterMs: fc.integer({ min: 500, max: 8000 }),
    outageMs: fc.integer({ min: 1000, max: 5000 }),
    defect: fc.constantFrom(undefined, undefined, 'lost-writes', 'duplicate-writes', 'concurrent-writers'),
  });

const sleep = (ms: number) => new Promise((wake) => setTimeout(wake, ms));

const refused = { answered: false, message: 'refused' };

/** A table with a signed 32-bit column for the clients' values. */
class SimulatedStore {
  readonly #truth: StoreTruth;
  #written: number[] = [];
  #phase: 'before' | 'down' | 'after' = 'before';
  #activeReads = 0;

  constructor(truth: StoreTruth) {
    this.#truth = truth;
  }

  readonly sendRequest: ClientRequestSender = (number) => (number === undefined ? this.#read() : this.#write(number));

  async failOver(): Promise<void> {
    const { outageMs, defect } = this.#truth;
    this.#phase = 'down';
    await sleep(outageMs);
    if (defect === 'lost-writes') this.#written = this.#written.slice(1);
    if (defect === 'duplicate-writes') this.#written.push(...this.#written.slice(0, 1));
    this.#phase = 'after';
  }

  async #write(number: number): ReturnType<ClientRequestSender> {
    const { writeMs, chatter, printsId, defect } = this.#truth;
    await sleep(writeMs);
    if (this.#phase === 'down') return refused;
    if (number >= 2 ** 31) return { answered: false, message: 'integer out of range' };
    const count = this.#written.push(number);
    const isFormer = this.#phase === 'before' || (defect === 'concurrent-writers' && count % 2 === 0);
    const id = isFormer ? 'molly:4711\n' : 'frederick:17\n';
    return { answered: true, message: writeChatter[chatter](count % 3) + (printsId ? id : '') };
  }

  /** Returns the rows that the service had when the read began. */
  async #read(): ReturnType<ClientRequestSender> {
    const { rows, format, readMs } = this.#truth;
    if (this.#phase === 'down') return refused;
    const message = readFormats[format]([...rows, ...this.#written].map(String));
    const stepMs = Math.min(readMs, 200);
    const deadline = performance.now() + requestTimeoutMs;
    let remainingMs = readMs;
    this.#activeReads++;
    while (remainingMs > 0 && performance.now() < deadline) {
      await sleep(stepMs);
      remainingMs -= stepMs / this.#activeReads;
    }
    this.#activeReads--;
    return remainingMs > 0 ? { answered: false, message: 'timed out' } : { answered: true, message };
  }
}

/** Measures a failover as `lab fault random` does, with clients that were already running. */
async function measureFailover(truth: StoreTruth): Promise<FaultHistory> {
  const store = new SimulatedStore(truth);
  const clients = await startClients({
    sendRequest: store.sendRequest,
    log() {},
    programs: { read: 'read.sh', write: 'write.sh' },
    guests: ['molly', 'frederick'],
    maxDowntimeMs: 60_000,
  });
  await sleep(truth.faultAfterMs);
  const source = clients.fromNow();
  await store.failOver();
  const history = buildTestHistory([]);
  const requests = await collectRequests(source, history);
  await clients.stop();
  return { ...history, ...requests };
}

/** Returns the history of a service's failover. It takes minutes on the fake clock. */
export async function recordGeneratedFailover(truth: StoreTruth): Promise<FaultHistory> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'], fakeNodeBuiltins: true });
  try {
    const [history] = await Promise.all([measureFailover(truth), vi.advanceTimersByTimeAsync(600_000)]);
    return history;
  } finally {
    vi.useRealTimers();
  }
}

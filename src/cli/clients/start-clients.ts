import { setTimeout } from 'node:timers/promises';
import { LabError } from '../../model/errors.ts';

/** One request of a client: it writes one number (`add`), or reads all numbers (`read`). */
export interface Operation {
  readonly f: 'add' | 'read';
  readonly numbers: readonly number[];
  /** When the request began (`from`) and ended (`to`), in milliseconds since the clients began. */
  readonly from: number;
  readonly to: number;
  /** Whether there was an answer. A write without an answer may have succeeded. */
  readonly answered: boolean;
  /** Which instance of the software answered a write. Empty if the user's program does not print it. */
  readonly instance: string;
}

/** A line of a history, in the form that Jepsen's checkers read. */
export interface HistoryLine {
  /** `invoke`: the request began. `ok`: it was answered. `info`: there was no answer, so a write may have succeeded. */
  readonly type: 'invoke' | 'ok' | 'info';
  readonly f: 'add' | 'read';
  /** Jepsen expects a key and its value. lab uses only the key 0. The value is the written number, or the numbers that were read. */
  readonly value: readonly [0, number | readonly number[] | null];
  readonly process: number;
  /** In nanoseconds. */
  readonly time: number;
  readonly index: number;
}

/** Writes a number, or reads all numbers. `says` is what the program of the user printed. */
export type Ask = (number?: number) => Promise<{ readonly answered: boolean; readonly says: string }>;

/** How many clients write and read at the same time. */
const clientCount = 3;

/** Each run of the clients writes numbers from a range of this size, which no earlier run has used. So a test can start clients of its own. */
const rangeSize = 1_000_000;

/** Clients that write numbers and read them back until `stop`. @throws LabError if the first write or read fails */
export async function startClients(ask: Ask, log: (line: HistoryLine) => void) {
  const began = performance.now();
  const now = () => performance.now() - began;
  const operations: Operation[] = [];
  // The range of this run. lab ignores other numbers.
  let [first, end] = [0, Infinity];
  let next = 0;
  let nextRead = 0;
  let index = 0;
  let isOver = false;

  /** Sends one request, and records it. @returns what the user's program printed, if it failed */
  async function operate(process: number, f: 'add' | 'read'): Promise<string | undefined> {
    const number = f === 'add' ? next++ : null;
    const from = now();
    const tell = (type: HistoryLine['type'], value: number | readonly number[] | null) =>
      log({ type, f, value: [0, value], process, time: Math.round(now() * 1e6), index: index++ });
    tell('invoke', number);
    const { answered, says } = await ask(number ?? undefined);
    const read = (says.match(/\d+/g) ?? []).map(Number).filter((one) => one >= first && one < end);
    tell(answered ? 'ok' : 'info', number ?? (answered ? read : null));
    const numbers = number === null ? read : [number];
    operations.push({ f, numbers, from, to: now(), answered, instance: number === null ? '' : says });
    return answered ? undefined : says;
  }

  async function client(process: number): Promise<void> {
    while (!isOver) {
      const f = next < nextRead ? 'add' : 'read';
      // Each read returns all numbers. So clients read less often as the numbers grow, or an hour would fill the memory.
      if (f === 'read') nextRead = next + Math.max(10, (next - first) / 20);
      // Jepsen expects that a process ends after a request without an answer. So the client goes on as another process.
      if ((await operate(process, f)) !== undefined) process += clientCount + 1;
      await setTimeout(100);
    }
  }

  for (const f of ['read', 'add'] as const) {
    const failure = await operate(0, f);
    if (failure !== undefined)
      throw new LabError(`the first ${f === 'add' ? 'write' : 'read'} failed, before any fault: ${failure}`);
    if (f === 'add') break;
    // Remove this read from the operations, because it contains the numbers of earlier runs.
    const highest = operations.pop()!.numbers.reduce((a, b) => Math.max(a, b), -1);
    first = next = Math.ceil((highest + 1) / rangeSize) * rangeSize;
    end = first + rangeSize;
  }
  const clients = Array.from({ length: clientCount }, (_, n) => client(n));
  // For Jepsen, `read` is a further client.
  let reader = clientCount;

  /** Reads all numbers. Tries again for `allowedMs`, counted from the last answer before this call. @returns whether there was an answer */
  async function read(allowedMs: number): Promise<boolean> {
    const deadline = operations.findLast(({ answered }) => answered)!.to + allowedMs;
    for (; (await operate(reader, 'read')) !== undefined; reader += clientCount + 1) {
      if (now() > deadline) return false;
      await setTimeout(500);
    }
    return true;
  }

  return {
    operations,
    read,
    /** Ends the clients, and reads all numbers for the last time. */
    async stop(allowedMs: number): Promise<void> {
      isOver = true;
      await Promise.all(clients);
      await read(allowedMs);
    },
  };
}

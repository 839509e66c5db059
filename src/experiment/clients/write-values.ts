import { setImmediate } from 'node:timers/promises';
import { LabError } from '../../model/errors.ts';
import { assertDefined } from '../../util/assert-defined.ts';

/** A client run takes its values from unused ranges of this size, so that a test can start its own clients. */
const rangeSize = 1_000_000;

/** The ranges end at 10^12, far below 2^53, so that every value is exact and no larger number is rounded to one. */
const rangeCount = 1_000_000;

/** The last range that fits a signed 32-bit column. */
const last32BitRange = Math.floor(2 ** 31 / rangeSize) - 1;

/** Matches a decimal fraction such as `0.001`, which is never a value, or else captures a run of digits. */
const numberPattern = /(?<![\w.])\d+\.0*[1-9]\d*|(\d+)/g;

/** A few milliseconds of work. Blocking the event loop for longer would delay the responses to other requests. */
const numbersPerTurn = 5000;

/** Chooses the values that one client run writes, and recognises them in its reads. */
export class WriteValues {
  /** 1 for each range that must not be chosen. Range 0 never is, because row counts and status codes fall into it. */
  readonly #isTaken = new Uint8Array(rangeCount).fill(1, 0, 1);
  /** Maps each of this run's ranges to the number of values that it has handed out. */
  readonly #usedCounts = new Map<number, number>();
  #range?: number;

  /**
   * Returns a value that this run has not written, and that no read so far has shown.
   * @throws LabError if the reads have left no range unused
   */
  next(): number {
    if (this.#range === undefined || this.#usedCounts.get(this.#range) === rangeSize) this.#range = this.#claimRange();
    const used = assertDefined(this.#usedCounts.get(this.#range), 'the current range');
    this.#usedCounts.set(this.#range, used + 1);
    return this.#range * rangeSize + used;
  }

  /** Returns this run's values in a read's output, with any duplicates, and avoids its other numbers from now on. */
  async parseRead(output: string): Promise<readonly number[]> {
    const values: number[] = [];
    let count = 0;
    for (const [, digits] of output.matchAll(numberPattern)) {
      if (++count % numbersPerTurn === 0) await setImmediate();
      if (digits === undefined) continue;
      const number = Number(digits);
      const usedCount = this.#usedCounts.get(Math.floor(number / rangeSize)) ?? 0;
      if (number % rangeSize < usedCount) values.push(number);
      else this.#avoid(number);
    }
    return values;
  }

  /** The number may be a counter, such as an auto-increment ID, so it also gets half a range to grow into. */
  #avoid(number: number): void {
    for (const reach of [number, number + rangeSize / 2]) {
      const range = Math.floor(reach / rangeSize);
      if (range < rangeCount) this.#isTaken[range] = 1;
    }
  }

  /** Prefers the range above all others, because a gap may hold an earlier run's writes that only another node has. */
  #claimRange(): number {
    const above = this.#isTaken.lastIndexOf(1, last32BitRange) + 1;
    const range = above <= last32BitRange ? above : this.#isTaken.indexOf(0);
    if (range < 0)
      throw new LabError(
        'the read client prints so many other numbers that none are left to write',
        'make it print only the numbers that the write client stored',
      );
    this.#isTaken[range] = 1;
    this.#usedCounts.set(range, 0);
    return range;
  }
}

import { randomInt } from 'node:crypto';
import type { TestContext } from 'vitest';

/*
 * A soak is a test that repeats something many times, or for each row of a long table.
 * It runs a small sample, unless LAB_SOAK=full is set.
 * The global setup of a project must import this file, so that all workers get the same seed and no LAB_SEED.
 */

export const isFullSoak = process.env.LAB_SOAK === 'full';

export const soakSize = (sample: number, full: number): number => (isFullSoak ? full : sample);

/** The rows of a table that run: those of the sample, and in a full soak the others too. */
export const soakRows = <Row>(sample: readonly Row[], others: readonly Row[]): readonly Row[] =>
  isFullSoak ? [...sample, ...others] : sample;

/** The rows of a table that run if all are alike: the first one, and in a full soak the others too. */
export const sampleOf = <Row>(rows: readonly Row[]): readonly Row[] => rows.slice(0, soakSize(1, rows.length));

const given = process.env.LAB_SEED ?? process.env.SEED_OF_SOAKS;
if (given !== undefined && !/^\d+$/.test(given)) throw new Error(`LAB_SEED must be a whole number, but is "${given}"`);

/** The source of all random choices of a soak. A sample is always the same, so that a commit has one verdict. */
export const seed = Number(given ?? (isFullSoak ? randomInt(2 ** 31) : 1));

// A `lab` that finds LAB_SEED assumes that `lab test` has started it. So the workers get the seed under another name.
delete process.env.LAB_SEED;
process.env.SEED_OF_SOAKS = String(seed);

/** Adds to each failure the variables that repeat it. A soak calls `beforeEach(showSeedOnFailure)`. */
export function showSeedOnFailure({ onTestFailed }: TestContext): void {
  onTestFailed(({ task }) => {
    const line = `To repeat this failure: ${isFullSoak ? 'LAB_SOAK=full ' : ''}LAB_SEED=${seed}`;
    for (const error of task.result?.errors ?? []) {
      // The terminal shows the message. The JSON report shows the stack.
      error.message += `\n${line}`;
      error.stack &&= `${error.stack}\n${line}`;
    }
  });
}

/**
 * Chooses every `stride`-th of the points 1 to `last`. The seed decides which point comes first.
 * @param shift gives other points with the same seed
 */
export function everyNth(stride: number, last: number, shift = 0): readonly number[] {
  return Array.from({ length: last }, (_, n) => n + 1).filter((point) => (point + seed + shift) % stride === 0);
}

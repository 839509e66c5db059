import type { TestContext } from 'vitest';

const configuredSeed = process.env.LAB_SEED;
if (configuredSeed !== undefined && !/^\d+$/.test(configuredSeed))
  throw new Error(`LAB_SEED must be a non-negative integer, but is "${configuredSeed}"`);

/** Seeds all random choices. It is fixed so that results are reproducible; `npm run fuzz` tries other seeds. */
export const seed = Number(configuredSeed ?? 1);

/** Appends the variable that reproduces a failure. Randomised tests call `beforeEach(showSeedOnFailure)`. */
export function showSeedOnFailure({ onTestFailed }: TestContext): void {
  onTestFailed(({ task }) => {
    const line = `To reproduce this failure: LAB_SEED=${seed}`;
    for (const error of task.result?.errors ?? []) {
      // The terminal shows the message. The JSON report shows the stack.
      error.message += `\n${line}`;
      error.stack &&= `${error.stack}\n${line}`;
    }
  });
}

/**
 * Picks a number from 1 to `last` based on the seed.
 * @param shift - selects a different number for the same seed
 */
export const pickSeededPoint = (last: number, shift = 0): number => last - ((seed + shift) % last);

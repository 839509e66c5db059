import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { InvalidInputError, LabError } from '../../src/model/errors.ts';
import { seed, showSeedOnFailure } from '../seed.ts';

/** Runs a property on random cases. */
export function fuzz<Ts>(name: string, property: fc.Property<Ts>, numRuns = 25): void {
  test(`${name}: ${numRuns} cases`, async (context) => {
    showSeedOnFailure(context);
    await fc.assert(property, { numRuns, seed });
  });
}

/** Longer than the slowest 100 kB input takes, but short enough to catch a hang. */
const maxDurationMs = 5000;

/**
 * Returns the result of `parse`, or undefined if it rejects the input. Other errors propagate, and a slow parse
 * fails.
 */
export function tryParse<T>(parse: () => T): T | undefined {
  const startedAt = performance.now();
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    expect(error.diagnostics.length).toBeGreaterThan(0);
    for (const { message, place } of error.diagnostics) {
      expect(message).not.toBe('');
      expect(place.file).not.toBe('');
    }
    return undefined;
  } finally {
    expect(performance.now() - startedAt).toBeLessThan(maxDurationMs);
  }
}

/** Returns whether the error is an expected one, shown as a message without a stack trace. Any other is a bug. */
export function isExpectedError(error: unknown): boolean {
  return error instanceof LabError && error.message !== '';
}

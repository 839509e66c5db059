import fc from 'fast-check';
import { expect, test } from 'vitest';
import { BadInput, LabError } from '../../src/model/errors.ts';
import { seed, showSeedOnFailure, soakSize } from '../soak.ts';

/** Cases of each property with LAB_SOAK=full. */
export const cases = {
  'lab.yaml, mutated': 12_000,
  'lab.yaml, other values': 8000,
  'domain file': 12_000,
  'domain file, edited twice': 8000,
  'disk and network cards': 8000,
  'formats that lab reads': 48_000,
  'a scriptlet’s answer': 8000,
  journal: 4000,
  'lab.yaml as bytes on disk': 2000,
  'hostile answers': 6000,
  'up on hostile answers': 60,
} as const;

/** Runs a property. `atLeast`: the cases of the sample. `weight`: this property's share of the cases. */
export function fuzz<Ts>(
  name: keyof typeof cases,
  property: fc.IProperty<Ts> | fc.IAsyncProperty<Ts>,
  { atLeast = 10, weight = 1 } = {},
): void {
  const numRuns = Math.ceil(soakSize(Math.max(atLeast, cases[name] / 400), cases[name]) * weight);
  test(`${name}: ${numRuns} cases`, { timeout: soakSize(60_000, 1_800_000) }, async (context) => {
    showSeedOnFailure(context);
    await fc.assert(property as fc.IAsyncProperty<Ts>, { numRuns, seed });
  });
}

/** Longer than the slowest text of 100 kB takes here, and far from a hang (ms). */
const soon = 5000;

/**
 * What `read` makes of it; undefined if it refuses.
 * Whatever else it throws goes through, and so does a look that does not end soon.
 */
export function orBadInput<T>(read: () => T): T | undefined {
  const began = performance.now();
  try {
    return read();
  } catch (error) {
    if (!(error instanceof BadInput)) throw error;
    expect(error.complaints.length).toBeGreaterThan(0);
    for (const { message, place } of error.complaints) {
      expect(message).not.toBe('');
      expect(place.file).not.toBe('');
    }
    return undefined;
  } finally {
    expect(performance.now() - began).toBeLessThan(soon);
  }
}

/** An error that lab foresees: it has a sentence for a person, and no stack. Anything else is a bug. */
export function isForeseen(error: unknown): boolean {
  return error instanceof LabError && error.message !== '';
}

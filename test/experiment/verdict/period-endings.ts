import type { Violation, ViolationType } from '../../../src/experiment/history/violation.ts';

/* Patterns to match the result of `simulatePeriods` against. */

export type ViolationPattern = ViolationType | Partial<Violation>;

export const toPatterns = (violations: readonly ViolationPattern[]) =>
  violations.map((violation) => (typeof violation === 'string' ? { type: violation } : violation));

/** The last period settles at this second, and the history has exactly these violations. */
export const settles = (second: number, ...violations: readonly ViolationPattern[]) => ({
  second,
  progress: { state: 'settled' },
  violations: toPatterns(violations),
});

/** The last period is stuck at this second, and the history has exactly these violations. */
export const isStuck = (second: number, ...violations: readonly ViolationPattern[]) => ({
  second,
  progress: { state: 'stuck' },
  violations: toPatterns(violations),
});

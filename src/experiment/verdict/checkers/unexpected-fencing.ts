import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listGuestsThatLostPower } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';

/**
 * Checks that no node lost power unless the fault justified it. The failed stop that leads to fencing may not be
 * logged, because a guest loses its last log lines when it is powered off.
 */
export function checkUnexpectedFencing(history: FaultHistory, { samples }: ObservationPeriod): readonly Violation[] {
  const { fencingCandidates, recoversWithoutFencing, mayFence } = history.rule ?? {};
  const expected = recoversWithoutFencing && !mayFence ? [] : fencingCandidates;
  if (!expected) return [];
  const fenced = new Set(samples.flatMap((sample) => listGuestsThatLostPower(history, sample)));
  return [...fenced]
    .filter((node, index) => index > 0 || !expected.includes(node))
    .map((node) => ({ type: 'unexpected-fencing', node, expected }));
}

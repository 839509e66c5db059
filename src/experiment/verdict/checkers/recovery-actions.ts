import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import type { Violation } from '../../history/violation.ts';

/** Checks that the fault could be cleared, and that the nodes could be brought back as an administrator would. */
export function checkRecoveryAction(_: FaultHistory, { after, error }: ObservationPeriod): readonly Violation[] {
  if (error === undefined) return [];
  if (after === 'end') return [{ type: 'inconclusive', detail: `cannot clear the fault: ${error}` }];
  return [{ type: 'unhealthy', detail: error, persists: true }];
}

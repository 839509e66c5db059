import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { assessPeriod } from '../assess-period.ts';
import type { Violation } from '../../history/violation.ts';

/** Checks that the cluster reached the expected state by the end of a period. */
export function checkConvergence(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const progress = assessPeriod(history, period);
  if (progress.state === 'stuck')
    return progress.violations.map((violation) => ({ ...violation, persists: period.after !== 'fault' }));
  const isUnfinished = progress.state === 'pending' || (progress.recoveryAction && period === history.periods.at(-1));
  return isUnfinished ? [{ type: 'inconclusive', detail: 'the recording ended before the cluster settled' }] : [];
}

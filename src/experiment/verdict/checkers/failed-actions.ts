import type { FailedAction, FailoverRule, FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { isResolvedByRejoin } from '../rejoin.ts';
import type { Violation } from '../../history/violation.ts';

/** @param rule - undefined before the fault */
function isUnexpectedFailure({ what, guest }: FailedAction, rule: FailoverRule | undefined): boolean {
  // A server that keeps crashing may stay up just long enough to pass a failover.
  if (!rule) return /^monitor not running/i.test(what);
  // A broken resource fails its monitor, and demote may report that it is not running.
  if (rule.breaksResource) return !/^(probe|monitor|asyncmon|demote not running)/i.test(what);
  // The agent need not be installed on a guest where the resource is banned.
  if (rule.recoversWithoutFencing) return !/^probe not installed/i.test(what);
  // A replica's monitor may fail when the primary is gone.
  return rule.reaction === 'moves' && !rule.victims.includes(guest) && /^(start|stop|promote) /i.test(what);
}

/** Checks that no resource action failed, other than as a direct result of the fault. */
export function checkFailedActions(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const rule = period.after === 'setup' ? undefined : history.rule;
  // Once a node has rejoined, even the fault's victim must be able to start its resources.
  const isFailedRejoin = ({ what }: FailedAction) => /^(start|rejoin)$/.test(period.after) && what.startsWith('start ');
  return period.failures
    .filter((failure) => !isResolvedByRejoin(history, failure))
    .filter((failure) => isFailedRejoin(failure) || isUnexpectedFailure(failure, rule))
    .map(({ guest, resource, primitive = resource, what, message }) => ({
      type: 'action-failed',
      resource,
      primitive,
      node: guest,
      action: what.replace(/ .*/s, ''),
      detail: message,
    }));
}

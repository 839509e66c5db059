import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listGuestsHoldingResource, listGuestsThatLostPower, getFaultPeriod } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';

/**
 * Checks that a rebooted node does not take the service back from a healthy one, which causes a second outage.
 * With Pacemaker, the configuration check reports this risk together with its cause.
 */
export function checkFailback(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const afterFailover = getFaultPeriod(history)?.samples.at(-1);
  const last = period.samples.at(-1);
  if (history.fences || period !== history.periods.at(-1) || !afterFailover || !last) return [];
  return history.expectations.flatMap(({ id }) => {
    const [successor] = listGuestsHoldingResource(afterFailover, id);
    const holders = listGuestsHoldingResource(last, id);
    if (successor === undefined || holders.includes(successor)) return [];
    return listGuestsThatLostPower(history, afterFailover)
      .filter((node) => holders.includes(node))
      .map((node) => ({ type: 'failback', resource: id, node, successor }));
  });
}

import type { FaultHistory, ObservationPeriod } from '../../history/fault-history.ts';
import { listGuestsByPowerState, listGuestsThatLostPower } from '../../history/samples.ts';
import type { Violation } from '../../history/violation.ts';

/** Checks that the fault was injected and, if it halts its victims, that the samples show it. */
export function checkFaultEffect(history: FaultHistory, period: ObservationPeriod): readonly Violation[] {
  const { after, samples } = period;
  const { rule } = history;
  if (after === 'end' && history.injectionError !== undefined)
    return [{ type: 'inconclusive', detail: history.injectionError }];
  if (after !== 'fault' || !rule?.halts) return [];
  const halted = samples.flatMap((sample) => [
    ...listGuestsThatLostPower(history, sample),
    ...listGuestsByPowerState(sample, 'paused'),
  ]);
  return rule.victims
    .filter((node) => !halted.includes(node))
    .map((node) => ({ type: 'inconclusive', node, detail: `the fault did not halt ${node}` }));
}

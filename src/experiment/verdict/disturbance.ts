import { getDurationMs, type TimeSpan } from '../../util/time-span.ts';
import type { ScenarioRecord } from '../history/record.ts';
import { violationCategories } from '../history/violation.ts';
import { listRecordedViolations } from './checkers/all.ts';
import { listScenarioOutages, measureScenario } from './measure.ts';
import { isSlowRecovery } from './starvation.ts';

/** How much other clusters may lengthen an outage: whichever is more. */
const tolerance = { ms: 500, share: 0.1 };

/**
 * Decides whether a scenario that shared the machine with other clusters must be measured again. A failure that
 * starvation cannot explain is kept, because a second try might miss it.
 * @param getStallMs - returns how long the cluster waited for CPUs that others were using, or NaN if that is unknown
 */
export function needsRepeatAlone(record: ScenarioRecord, getStallMs: (span: TimeSpan) => number): boolean {
  const violations = listRecordedViolations(record);
  if (violations.some((item) => violationCategories[item.type] !== 'advisory' && !isSlowRecovery(item))) return false;
  if (measureScenario(record).isStarved) return true;
  const [longest] = listScenarioOutages(record);
  if (!longest) return false;
  return getStallMs(longest) > Math.max(tolerance.ms, tolerance.share * getDurationMs(longest));
}

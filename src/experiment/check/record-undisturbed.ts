import type { ScenarioRecord } from '../history/record.ts';
import { StallMeter } from '../observer/stall-meter.ts';
import { getCloning } from '../run/worker-clusters.ts';
import { needsRepeatAlone } from '../verdict/disturbance.ts';
import type { CheckRun } from './check-run.ts';

/**
 * Records a scenario. If the check's other clusters have distorted its figures, records it again while they wait.
 * @param record - runs the scenario
 * @throws any error from `record`
 */
export async function recordUndisturbed(
  run: CheckRun,
  record: (isRepeat: boolean) => Promise<ScenarioRecord>,
): Promise<ScenarioRecord> {
  const { machine } = run.shared;
  const path = machine.hasWorkers ? await getCloning(run.tested.context).locateCpuPressure() : undefined;
  if (path === undefined) return machine.runShared(() => record(false));
  using meter = new StallMeter(path);
  const first = await machine.runShared(() => record(false));
  if (!needsRepeatAlone(first, (span) => meter.getStallMs(span))) return first;
  run.listener.onProgress(`${first.resource}: waiting to repeat ${first.scenario} alone`);
  return await machine.runAlone(() => {
    run.runner.logRepair(`lab is repeating ${first.scenario} alone, because other clusters slowed it down`);
    return record(true);
  });
}

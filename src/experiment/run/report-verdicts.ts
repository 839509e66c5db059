import type { ExperimentRunner } from '../run/experiment.ts';
import { getFirstFaultTime, listMeasuredSpans, listScenarioOutages } from '../verdict/measure.ts';
import type { ScenarioOutcome } from '../verdict/policy.ts';
import { figureColumns } from '../report/wording/figures.ts';
import { formatScenarioResult, type ScenarioResult, toScenarioResults } from '../report/wording/results.ts';

/**
 * Adds a scenario's results to an HTML report, and returns them.
 * @param worker - the name of the recording that contains the scenario, if it ran on a worker cluster
 */
export function addOutcomeToReport(
  runner: ExperimentRunner,
  outcome: ScenarioOutcome,
  worker?: string,
): readonly ScenarioResult[] {
  const { record } = outcome;
  const { from, to, resource, histories = [] } = record;
  // Evidence is collected at the end of each period that has a violation.
  const failedPeriod = histories.flatMap(({ periods }) => periods).find(({ evidence }) => evidence);
  const failedAt = failedPeriod?.samples.at(-1)?.at;
  const results = toScenarioResults(outcome);
  const faultAt = getFirstFaultTime(record);
  const outages = listScenarioOutages(record);
  const availability = {
    measured: listMeasuredSpans(record),
    outages: outages.map((outage) => ({ from: outage.from, to: outage.to })),
    partial: outages
      .slice(0, 1)
      .flatMap(({ gaps: [first, second], to: end }) => (first && second ? { from: first.to, to: end } : [])),
  };
  for (const result of results) {
    const { verdict, downtimeMs, stream, totalDowntimeMs, phases, breakdown, caveat } = result;
    const cells = Object.fromEntries(Object.values(figureColumns).map(({ title, format }) => [title, format(result)]));
    const figures = { downtimeMs, stream, totalDowntimeMs, phases, breakdown, caveat, cells };
    runner.report.judged.push({
      from,
      to,
      failedAt,
      faultAt,
      worker,
      verdict,
      service: resource,
      message: formatScenarioResult(result),
      ...(downtimeMs !== undefined && { figures, availability }),
    });
  }
  return results;
}

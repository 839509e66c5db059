import type { ExperimentRunner } from '../run/experiment.ts';
import { isFailingVerdict } from '../report/data.ts';
import { getFirstFaultTime, listMeasuredSpans, listPartialOutages, listScenarioOutages } from '../verdict/measure.ts';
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
  const outages = listScenarioOutages(record).map((outage) => ({ from: outage.from, to: outage.to }));
  const availability = { measured: listMeasuredSpans(record), outages, partial: listPartialOutages(record) };
  for (const result of results) {
    const { verdict, downtimeMs, phases, breakdown, caveat } = result;
    const cells = Object.fromEntries(Object.values(figureColumns).map(({ title, format }) => [title, format(result)]));
    const figures = { downtimeMs, phases, breakdown, caveat, cells };
    runner.recordVerdict({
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

/** Returns the messages for the headline of an HTML report. */
export const listFailureMessages = (results: readonly ScenarioResult[]): readonly string[] =>
  results.filter(({ verdict }) => isFailingVerdict(verdict)).map(({ message }) => message);

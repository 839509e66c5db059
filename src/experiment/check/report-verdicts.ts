import type { ExperimentRunner } from '../experiment.ts';
import { isFailingVerdict } from '../report/data.ts';
import type { ScenarioOutcome } from '../verdict/policy.ts';
import { formatScenarioResult, type ScenarioResult, toScenarioResults } from '../verdict/render/results.ts';

/**
 * Adds a scenario's results to an HTML report, and returns them.
 * @param link - the scenario's location in a worker cluster's report
 */
export function addOutcomeToReport(
  runner: ExperimentRunner,
  outcome: ScenarioOutcome,
  link?: string,
): readonly ScenarioResult[] {
  const { from, to, resource, histories = [] } = outcome.record;
  // Evidence is collected at the end of each period that has a violation.
  const failedPeriod = histories.flatMap(({ periods }) => periods).find(({ evidence }) => evidence);
  const failedAt = failedPeriod?.samples.at(-1)?.at;
  const results = toScenarioResults(outcome);
  for (const result of results) {
    // The report has no heading per service.
    const prefix = result.violations || result.message.includes(resource) ? '' : `${resource}: `;
    runner.recordVerdict({
      from,
      to,
      failedAt,
      link,
      verdict: result.verdict,
      message: prefix + formatScenarioResult(result),
    });
  }
  return results;
}

/** Returns the messages for the headline of an HTML report. */
export const listFailureMessages = (results: readonly ScenarioResult[]): readonly string[] =>
  results.filter(({ verdict }) => isFailingVerdict(verdict)).map(({ message }) => message);

import { renderJunitXml, type JunitProperties } from '../report/junit.ts';
import type { ScenarioFigures } from '../verdict/measure.ts';
import { formatScenarioResult, type ScenarioResult } from '../report/wording/results.ts';
import type { CoverageGap } from './check-run.ts';
import { getStableScenarioName } from '../history/scenario-names.ts';

const suite = 'lab check';

/** Returns a scenario's figures under the names that `--json` gives them. */
function listFigures(result: ScenarioFigures): JunitProperties {
  const { downtimeMs, stream, totalDowntimeMs, phases, requests, failedRequests, acknowledgedWrites, lostWrites } =
    result;
  return { downtimeMs, stream, totalDowntimeMs, ...phases, requests, failedRequests, acknowledgedWrites, lostWrites };
}

/** Renders the results of `lab check` as JUnit XML. Coverage gaps appear as skipped tests. */
export function renderCheckJunit(
  results: readonly ScenarioResult[],
  gaps: readonly CoverageGap[],
  error?: string,
): string {
  const getName = ({ resource, scenario }: ScenarioResult) => `${resource} ${getStableScenarioName(scenario)}`;
  const hasVerdict = ({ verdict }: ScenarioResult) => verdict !== 'unknown' && verdict !== 'skipped';
  const cases = results.filter(hasVerdict).map((result) => {
    const { verdict, message, ms } = result;
    const text = formatScenarioResult(result);
    const testCase = { name: getName(result), ms, properties: listFigures(result) };
    if (verdict === 'failed') return { ...testCase, failure: message, failureDetails: text };
    return { ...testCase, output: verdict === 'warning' ? `warning: ${text}` : undefined };
  });
  const withoutVerdict = results
    .filter((result) => !hasVerdict(result))
    .map((result) => ({
      names: [getName(result)],
      why: formatScenarioResult(result),
      isSkipped: result.verdict === 'skipped',
      properties: listFigures(result),
    }));
  const notRun = [
    ...withoutVerdict,
    ...gaps.map(({ what, why }) => ({ names: [what], why, isSkipped: true })),
    ...(error === undefined ? [] : [{ names: [suite], why: error }]),
  ];
  return renderJunitXml(cases, notRun, suite);
}

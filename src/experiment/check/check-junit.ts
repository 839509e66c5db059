import { renderJunitXml, type JunitProperties, type JunitTestCase } from '../report/junit.ts';
import type { ScenarioFigures } from '../verdict/measure.ts';
import { formatScenarioResult, type ScenarioResult } from '../report/wording/results.ts';
import type { CoverageGap } from './check-run.ts';
import { describeStarvation } from '../report/wording/figures.ts';

const suite = 'lab check';

/** Returns a scenario's figures under the names that `--json` gives them. */
function listFigures(result: ScenarioFigures): JunitProperties {
  const { downtimeMs, stream, totalDowntimeMs, phases, cpuPressure } = result;
  const { requests, failedRequests, acknowledgedWrites, lostWrites, lateWrites } = result;
  const counts = { requests, failedRequests, acknowledgedWrites, lostWrites, lateWrites };
  return { downtimeMs, stream, totalDowntimeMs, ...phases, cpuPressure, ...counts };
}

function toTestCase(result: ScenarioResult): JunitTestCase {
  const { resource, scenario, verdict, message, ms } = result;
  const text = formatScenarioResult(result);
  const outcomes = {
    passed: { ms, output: describeStarvation(result) },
    warning: { ms, output: `warning: ${text}` },
    failed: { ms, failure: message, failureDetails: text },
    unknown: { error: text },
    skipped: { skipped: text },
  };
  return { name: `${resource} ${scenario}`, properties: listFigures(result), ...outcomes[verdict] };
}

/** Renders the results of `lab check` as JUnit XML. Coverage gaps appear as skipped tests. */
export const renderCheckJunit = (results: readonly ScenarioResult[], gaps: readonly CoverageGap[], error?: string) =>
  renderJunitXml(suite, [
    ...results.map(toTestCase),
    ...gaps.map(({ what, why }) => ({ name: what, skipped: why })),
    ...(error === undefined ? [] : [{ name: suite, error }]),
  ]);

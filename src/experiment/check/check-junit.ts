import { renderJunitXml, type JunitProperties, type JunitTestCase } from '../report/junit.ts';
import type { ScenarioFigures } from '../verdict/measure.ts';
import { formatScenarioResult, type ScenarioResult } from '../report/wording/results.ts';
import type { CoverageGap } from './check-run.ts';
import { describeStarvation } from '../report/wording/figures.ts';

const suite = 'lab check';

/** Returns a scenario's figures under the names that `--json` gives them. */
function listFigures(result: ScenarioFigures): JunitProperties {
  const { downtimeMs, stream, totalDowntimeMs, neverRecovered, phases, cpuPressure } = result;
  const { requests, failedRequests, acknowledgedWrites, lostWrites, lateWrites } = result;
  const counts = { requests, failedRequests, acknowledgedWrites, lostWrites, lateWrites };
  return { downtimeMs, stream, totalDowntimeMs, neverRecovered, ...phases, cpuPressure, ...counts };
}

/**
 * Names a result by its resource and scenario. A scenario that ran on several targets adds what it tested, and each
 * further result of one run adds its violation.
 */
function nameResult(result: ScenarioResult, all: readonly ScenarioResult[]): string {
  const { resource, scenario, subject, violations: [violation] = [] } = result;
  const siblings = all.filter((other) => other.resource === resource && other.scenario === scenario);
  const hasSeveralTargets = subject !== undefined && siblings.some((other) => other.subject !== subject);
  const isFirst = siblings.find((other) => other.subject === subject) === result;
  const target = hasSeveralTargets ? `: ${subject}` : '';
  return `${resource} ${scenario}${target}${violation && !isFirst ? ` [${violation.type}]` : ''}`;
}

function toTestCase(result: ScenarioResult, name: string): JunitTestCase {
  const { verdict, message, ms } = result;
  const text = formatScenarioResult(result);
  const outcomes = {
    passed: { ms, output: describeStarvation(result) },
    warning: { ms, output: `warning: ${text}` },
    failed: { ms, failure: message, failureDetails: text },
    unknown: { error: text },
    skipped: { skipped: text },
  };
  return { name, properties: listFigures(result), ...outcomes[verdict] };
}

/** Renders the results of `lab check` as JUnit XML. Coverage gaps appear as skipped tests. */
export const renderCheckJunit = (results: readonly ScenarioResult[], gaps: readonly CoverageGap[], error?: string) =>
  renderJunitXml(suite, [
    ...results.map((result) => toTestCase(result, nameResult(result, results))),
    ...gaps.map(({ what, why }) => ({ name: what, skipped: why })),
    ...(error === undefined ? [] : [{ name: suite, error }]),
  ]);

import { relative } from 'node:path';

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
const formatRow = (minutes, text) => `${minutes.toFixed(1).padStart(6)} min  ${text}`;

function describeSlowestFiles(files) {
  const rows = files
    .map(({ name, startTime, endTime }) => ({ path: relative('', name), minutes: (endTime - startTime) / 60_000 }))
    .toSorted((a, b) => b.minutes - a.minutes)
    .slice(0, 10)
    .map(({ minutes, path }) => formatRow(minutes, path));
  return rows.length > 0 ? ['== Slowest files', ...rows] : [];
}

function describeSkips({ name, assertionResults }) {
  const skipped = assertionResults.filter(({ status }) => status !== 'passed' && status !== 'failed');
  return skipped.length > 0 ? [`== Skipped: ${skipped.length} in ${relative('', name)}`] : [];
}

/** Repeats a file's failures, because a CI service may keep only the end of the log. */
function describeFailures({ name, message, assertionResults }) {
  const failedTests = assertionResults.filter(({ status }) => status === 'failed');
  return [
    `== FAILED: ${relative('', name)} ${message.slice(0, 300)}`,
    ...failedTests.map(({ fullName, failureMessages }) => `  ${fullName}: ${failureMessages.join(' ').slice(0, 300)}`),
  ];
}

/**
 * Formats the end of a CI log. Its last line is `N passed, N failed`.
 * @param results what `runStage` returned for each stage
 * @param suites all suites, including those that did not run
 */
export function summarize(results, suites) {
  const files = results.flatMap(({ report }) => report?.testResults ?? []);
  const notRun = suites.filter((suite) => !results.some(({ name }) => name === suite.name));
  // A suite that is an npm script counts as one test, and so does a stage that fails without a failed test.
  const suiteResults = results.filter((result) => suites.some(({ name }) => name === result.name));
  const passedCount = sum(suiteResults.map(({ report, passed }) => report?.numPassedTests ?? Number(passed)));
  const failedCount = sum(results.map(({ report, passed }) => report?.numFailedTests || Number(!passed)));
  return [
    ...describeSlowestFiles(files),
    '== Stages',
    ...results.map(({ name, passed, minutes }) => formatRow(minutes, passed ? name : `${name}: FAILED`)),
    formatRow(sum(results.map(({ minutes }) => minutes)), 'total'),
    ...files.flatMap(describeSkips),
    ...files.filter(({ status }) => status === 'failed').flatMap(describeFailures),
    ...(notRun.length > 0 ? [`== Suites not run: ${notRun.map(({ name }) => name).join(' ')}`] : []),
    `${passedCount} passed, ${failedCount} failed`,
  ].join('\n');
}

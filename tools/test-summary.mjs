// Usage: test-summary.mjs DIRECTORY FAILED_STAGES
// Prints the ten slowest files, the failed tests and the sum of the JSON reports of vitest in DIRECTORY.
// Fails unless all has passed.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';

const [directory, failedStages] = process.argv.slice(2);
const reports = readdirSync(directory).map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')));

const files = reports
  .flatMap(({ testResults }) => testResults)
  .map(({ name, startTime, endTime }) => ({ path: relative('', name), seconds: (endTime - startTime) / 1000 }));
console.log('== the ten slowest files');
for (const { path, seconds } of files.toSorted((a, b) => b.seconds - a.seconds).slice(0, 10))
  console.log(`${seconds.toFixed(0).padStart(6)} s  ${path}`);

// A service for CI may keep only the last lines of the output.
for (const { name, status, message, assertionResults } of reports.flatMap(({ testResults }) => testResults)) {
  if (status !== 'failed') continue;
  console.log(`== failed: ${relative('', name)} ${message.slice(0, 300)}`);
  for (const { fullName, failureMessages } of assertionResults.filter((test) => test.status === 'failed'))
    console.log(`  ${fullName}: ${failureMessages.join(' ').slice(0, 300)}`);
}

const sumOf = (key) => reports.reduce((sum, report) => sum + report[key], 0);
const passed = sumOf('numPassedTests');
// A failed stage counts as one failure, even if none of its tests failed. So does a run without any test.
const failed = Math.max(sumOf('numFailedTests'), Number(failedStages), Number(passed === 0));
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;

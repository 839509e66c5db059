// The command line of .ci/run. It starts before `npm ci`, so this folder imports only Node's own modules.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { listChangedPaths, selectAffectedSuites } from './changed-suites.mjs';
import { runStage } from './stage.mjs';
import { summarize } from './summary.mjs';

const usage = `Usage:
  .ci/run                    run the landing gate
  .ci/run SUITE...           run the named suites, for example: .ci/run fencing vms
  .ci/run --changed [BASE]   run the suites that cover your changes since BASE (default: main)
  .ci/run --all              run every suite (the release gate)
  .ci/run --list             list the suites; with --changed, list only those that it would run

Every suite except "fast" needs root on Debian 12, and installs system packages.
Exits with 0 if everything passed, 1 on a failure, and 2 on a usage error.`;

const suites = JSON.parse(readFileSync('test/suites.json', 'utf8'));
const needsOnlyNode = ({ kind }) => kind === 'fast';

function exitWithUsageError(message) {
  console.error(`.ci/run: ${message}`);
  process.exit(2);
}

function selectChangedSuites([base = 'main', ...others]) {
  if (others.length > 0 || base.startsWith('-')) exitWithUsageError('--changed takes at most one commit or branch');
  try {
    return selectAffectedSuites(suites, listChangedPaths(base));
  } catch (error) {
    return exitWithUsageError(`cannot compare with "${base}": ${error.stderr?.trim() || error.message}`);
  }
}

/** Returns the suites that the arguments select, in the order of test/suites.json. */
function selectSuites(args) {
  if (args.length === 0) return suites.filter(({ gate }) => gate === 'landing');
  if (args[0] === '--changed') return selectChangedSuites(args.slice(1));
  if (args.includes('--changed')) exitWithUsageError('--changed cannot be combined with suite names or --all');
  if (args.includes('--all')) {
    if (args.length > 1) exitWithUsageError('--all cannot be combined with other arguments');
    return suites;
  }
  const unknown = args.find((arg) => !suites.some(({ name }) => name === arg));
  if (unknown?.startsWith('-')) exitWithUsageError(`unknown option ${unknown}; see .ci/run --help`);
  if (unknown !== undefined) exitWithUsageError(`unknown suite "${unknown}"; see .ci/run --list`);
  return suites.filter(({ name }) => args.includes(name));
}

function listSuites(selected) {
  for (const gate of ['landing', 'release']) {
    const inGate = selected.filter((suite) => suite.gate === gate);
    if (inGate.length === 0) continue;
    console.log(gate === 'landing' ? 'Landing gate (.ci/run):' : 'Release suites (added by .ci/run --all):');
    for (const { name, description } of inGate) console.log(`  ${name.padEnd(16)}${description}`);
  }
}

/** Returns the stage that runs a suite. vitest writes its JSON report into `reportDirectory`. */
function toStage(suite, reportDirectory) {
  const { name, script } = suite;
  const timeout = suite.gate === 'release' ? '4h' : undefined;
  if (script) return { name, timeout, command: ['npm', 'run', script] };
  const reportFile = join(reportDirectory, `${name}.json`);
  const vitest = needsOnlyNode(suite) ? ['npm', 'test', '--'] : ['npx', 'vitest', 'run', '--project', name];
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${reportFile}`];
  return { name, timeout, command: [...vitest, '--allowOnly=false', ...reporters], reportFile };
}

/** Orders the stages. The fast suite precedes the system packages, which proves that it needs only Node. */
function planStages(selected, reportDirectory) {
  const fast = selected.filter(needsOnlyNode);
  const others = selected.filter((suite) => !needsOnlyNode(suite));
  const packages = { name: 'system packages', command: ['sh', 'tools/ci/install-packages.sh'], isPrerequisite: true };
  return [
    { name: 'npm ci', command: ['npm', 'ci'], isPrerequisite: true },
    ...fast.map((suite) => toStage(suite, reportDirectory)),
    ...(others.length > 0 ? [packages] : []),
    ...others.map((suite) => toStage(suite, reportDirectory)),
  ];
}

async function runSuites(selected) {
  const privileged = selected.find((suite) => !needsOnlyNode(suite));
  if (privileged && process.getuid() !== 0) exitWithUsageError(`the suite "${privileged.name}" needs root`);
  const reportDirectory = mkdtempSync(join(tmpdir(), 'lab-ci-'));
  process.on('exit', () => rmSync(reportDirectory, { recursive: true }));

  const results = [];
  for (const stage of planStages(selected, reportDirectory)) {
    const result = await runStage(stage);
    results.push(result);
    if (stage.isPrerequisite && !result.passed) break;
  }

  console.log(summarize(results, suites));
  process.exitCode = results.every(({ passed }) => passed) ? 0 : 1;
}

async function main(args) {
  const isListing = args.includes('--list');
  const selection = args.filter((arg) => arg !== '--list');
  const selected = isListing && selection.length === 0 ? suites : selectSuites(selection);
  if (selected.length === 0) console.log('No files have changed, so there is nothing to run.\n0 passed, 0 failed');
  else if (isListing) listSuites(selected);
  else await runSuites(selected);
}

const args = process.argv.slice(2);
if (args.includes('--help') || args.includes('-h')) console.log(usage);
else await main(args);

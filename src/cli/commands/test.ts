import { createInterface } from 'node:readline';
import { Option } from 'commander';
import { emitNotice } from '../../labs/session.ts';
import { type ClientOptions, toClientCliArgs } from '../../experiment/clients/client-options.ts';
import type { ExperimentRunner } from '../../experiment/run/experiment.ts';
import { recordExternalTest } from '../../experiment/test-runner/external-test.ts';
import {
  parseShardOption,
  type TestRun,
  discoverTests,
  type TestRunSelection,
} from '../../experiment/test-runner/runs.ts';
import {
  confirmTestsAndPickWorkers,
  runTests,
  type TestRunnerOptions,
} from '../../experiment/test-runner/run-tests.ts';
import { formatTruncatedList } from '../../util/text.ts';
import {
  parsePositiveInteger,
  createLabCliCommand,
  type CommonCliOptions,
  createDurationOption,
  addClientOptions,
} from '../options.ts';
import { createTestResultsView } from '../reporters/tests.ts';
import { createTerminalSession } from '../session.ts';
import { findTestDirectory } from '../test-directory.ts';
import { saveLogsOnStartFailure } from '../../experiment/run/saved-logs.ts';
import { labCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

interface Options
  extends CommonCliOptions, TestRunSelection, ClientOptions, Pick<TestRunnerOptions, 'within' | 'keep' | 'junit'> {
  readonly jobs?: number;
  readonly yes?: boolean;
  readonly record?: string;
}

export const command = addClientOptions(
  createLabCliCommand(`
Before each test, the cluster is reset to its state after lab up. Your own changes in the guests are
saved in a snapshot first, and restored when the tests have finished.

Tests can reach the guests by name and have lab, ssh and scp on their PATH. LAB_GUESTS and
LAB_ADDRESSES list the guests' names and addresses. Each test's report is written to
lab-report/TEST/report.html.

With --write and --read, clients exercise your service during each test, and the test fails if an
acknowledged write is lost.

--jobs 4 uses the lab plus up to three worker clusters: temporary copies with the same guest names
and addresses. Even without --jobs, a lab of up to eight containers boots workers early for upcoming
tests if there are five or more tests. To disable spare clusters, pass --jobs 1.

Examples:
  lab test
  lab test test/moves.sh --repeat 20
  lab test --file trixie.yaml --junit results.xml
  lab test --write ./write.sh --read ./read.sh
  lab test --jobs 4
  lab test --shard 2/5 --junit results-2.xml

Exit codes: 0 all tests passed; 1 a test failed; 2 invalid input; 3 the cluster failed to start;
            4 the lab is locked by another run.`),
)
  .argument('[test...]', 'executables that exit with 0 on success (default: all executables in test/)')
  .option('--repeat <N>', 'run each test N times', parsePositiveInteger, 1)
  .option(
    '--seed <N>',
    'random seed passed to tests as LAB_SEED, incremented for each repetition',
    parsePositiveInteger,
    1,
  )
  .addOption(createDurationOption('--within <TIME>', 'timeout per test', '10m'))
  .addOption(
    new Option('--jobs <N>', 'run up to N tests in parallel on separate clusters, as memory allows')
      .argParser(parsePositiveInteger)
      .conflicts('keep'),
  )
  .option('--shard <N/M>', 'split the tests into M shards and run shard N, e.g. 2/5', parseShardOption)
  .option('--keep', 'stop at the first failure and keep the cluster for debugging, without restoring it')
  .option('-y, --yes', 'approve the prompts of lab up, such as for using files from outside the project')
  .option('--junit <FILE>', 'also write the results as JUnit XML')
  .option(
    '--record <NAME>',
    'for external test runners: reset the cluster, print "ready", then record cluster events until stdin is closed',
  )
  .action(async (tests: readonly string[], options: Options) => {
    // Reserve stdout for the results.
    const session = createTerminalSession({ ...options, mayBeNew: true }, { steps: process.stderr });
    if (options.record !== undefined) {
      await confirmTestsAndPickWorkers(session, options.yes);
      const recording = { command: 'lab test --record', runnerPid: process.ppid, yes: options.yes };
      return saveLogsOnStartFailure(session, recordExternalTest(session, options.record, recordStdinEvents, recording));
    }
    const { tests: paths, others } =
      tests.length > 0 ? { tests, others: [] } : discoverTests(findTestDirectory(session));
    if (others.length > 0) emitNotice(session, `skipping files that are not tests: ${formatTruncatedList(others)}`);
    const view = createTestResultsView(paths);
    const getRerunCommand = ({ path, seed }: TestRun) =>
      formatCliHint(labCommand('test', path, '--seed', String(seed), ...toClientCliArgs(options)));
    const running = session.runInterruptibly(() => runTests(session, paths, { ...options, ...view, getRerunCommand }));
    if (!(await saveLogsOnStartFailure(session, running))) process.exitCode = 1;
  });

/** Prints `ready`, then records each line of stdin as a test event. EOF marks the end of the test. */
async function recordStdinEvents({ log }: ExperimentRunner): Promise<void> {
  process.stdout.write('ready\n');
  for await (const text of createInterface({ input: process.stdin })) log(text);
}

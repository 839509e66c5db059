import { createInterface } from 'node:readline';
import { Option } from 'commander';
import { writtenLab } from '../../labs/lab-file.ts';
import { notify, resumeCommand } from '../../context/session.ts';
import { type ClientOptions, clientWords } from '../../experiment/clients/choices.ts';
import type { Runner } from '../../experiment/experiment.ts';
import { recordOutsideTest } from '../../experiment/scenarios/outside-test.ts';
import { readShard, type TestRun, testsIn, type WhichRuns } from '../../experiment/test-runner/runs.ts';
import { agreeToTests, runTests, type TestChoices } from '../../experiment/test-runner/run-tests.ts';
import { quote } from '../../hosts/quote.ts';
import { firstGuest } from '../../config/lab.ts';
import { someOf } from '../../model/text.ts';
import { typed } from '../called.ts';
import { count, labCommand, type LabFlags, timeOption, withClientOptions } from '../options.ts';
import { testsView } from '../reporters/tests.ts';
import { sessionFor } from '../session.ts';
import { testDirectory } from '../test-directory.ts';
import { withLogsOfFailure } from '../../experiment/report/saved-logs.ts';

interface Options extends LabFlags, WhichRuns, ClientOptions, Pick<TestChoices, 'within' | 'keep' | 'junit'> {
  readonly jobs?: number;
  readonly yes?: boolean;
  readonly record?: string;
}

export const command = withClientOptions(
  labCommand(`
Each test begins with the cluster as it was after lab up. \
What happened in the guests since is lost. On a terminal, lab asks first.
A test reaches the guests by name. It has lab, ssh and scp in its PATH, and the names and addresses of the guests in
LAB_GUESTS and LAB_ADDRESSES. lab-report/TEST/report.html shows what happened.
With --write and --read, clients use your software during each test. \
The test also fails if the software loses what it acknowledged.
With --jobs 4, lab makes up to three further clusters with the same names and addresses. They run only during the tests.
With containers and five tests or more, spare clusters boot while a test runs. --jobs 1 switches that off.

Examples:
  lab test
  lab test test/moves.sh --repeat 20
  lab test --file trixie.yaml --junit results.xml
  lab test --write ./write.sh --read ./read.sh
  lab test --jobs 4
  lab test --shard 2/5 --junit results-2.xml

Exit codes: 0 all tests passed; 1 a test failed; 2 bad input; \
3 the cluster did not start; 4 another run uses the lab.`),
)
  .argument('[test...]', 'programs that end with exit code 0 if they pass; default: each program in test/')
  .option('--repeat <N>', 'run each test N times', count, 1)
  .option('--seed <N>', 'the variable LAB_SEED of the first run; each further run gets the next number', count, 1)
  .addOption(timeOption('--within <TIME>', 'how long a test may take', '10m'))
  .addOption(
    new Option(
      '--jobs <N>',
      'run N tests side by side, each on a cluster of its own; fewer if the memory is not enough',
    )
      .argParser(count)
      .conflicts('keep'),
  )
  .option('--shard <N/M>', 'run one of M parts of the tests, such as 2/5', readShard)
  .option('--keep', 'stop after the first failure, and keep the cluster as the test left it')
  .option(
    '-y, --yes',
    'do not ask before the guests go back to how they were after lab up, or get files from outside the project',
  )
  .option('--junit <FILE>', 'also write the results as JUnit XML')
  .option('--record <NAME>', 'run no test: print "ready" when the cluster is fresh, and record it until stdin ends')
  .action(async (tests: readonly string[], options: Options) => {
    // stdout has only the results. Without a terminal, nobody could answer a question.
    const session = sessionFor({ ...options, mayBeNew: true }, { steps: process.stderr });
    const choices = { ...options, asks: process.stdin.isTTY };
    if (options.record !== undefined) {
      await agreeToTests(session, choices);
      return withLogsOfFailure(session, recordOutsideTest(session, options.record, tellInput, options.yes));
    }
    const { tests: paths, others } = tests.length > 0 ? { tests, others: [] } : testsIn(testDirectory(session));
    if (others.length > 0) notify(session, `no tests, so left out: ${someOf(others)}`);
    const view = testsView(paths, firstGuest(writtenLab(session)).name);
    const commandOf = ({ path, seed }: TestRun) =>
      typed(resumeCommand(quote(['lab', 'test', path, '--seed', String(seed), ...clientWords(options)]), options));
    const running = session.interruptibly(() => runTests(session, paths, { ...choices, ...view, commandOf }));
    if (!(await withLogsOfFailure(session, running))) process.exitCode = 1;
  });

/** Prints `ready`. Then each line of stdin tells what the test does, and the end of stdin is the end of the test. */
async function tellInput({ tell }: Runner): Promise<void> {
  process.stdout.write('ready\n');
  for await (const text of createInterface({ input: process.stdin })) tell(text);
}

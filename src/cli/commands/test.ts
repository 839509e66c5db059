import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Option } from 'commander';
import { badInput } from '../../model/errors.ts';
import { chosenClients, type ClientOptions, withClientOptions } from '../clients/users-clients.ts';
import { openContext } from '../context.ts';
import { chosenLab } from '../lab-file.ts';
import { count, labCommand, timeOption } from '../options.ts';
import { askForOutsideFiles, outsideFiles } from '../outside-files.ts';
import { askConsent } from '../questions.ts';
import { testAlone } from '../test-run/alone.ts';
import { freshClusters, savedTests } from '../test-run/fresh.ts';
import { furtherLabs, spareLabs, startFurther } from '../test-run/jobs.ts';
import { assertProgram } from '../test-run/program.ts';
import { recordInput } from '../test-run/record-input.ts';
import { prepareReports } from '../../report/reports.ts';
import { type TestChoices, runTests } from '../test-run/run.ts';
import { readShard, runsOf, type WhichRuns } from '../test-run/runs.ts';
import { inherited } from '../test-run/surroundings.ts';

interface Options extends WhichRuns, Omit<TestChoices, keyof ClientOptions>, ClientOptions {
  readonly jobs?: number;
  readonly yes?: boolean;
  readonly record?: string;
}

export const command = withClientOptions(
  labCommand(`
Each test begins with the cluster as it was after lab up. What happened in the guests since is lost. On a terminal, lab asks first.
A test reaches the guests by name. It has lab, ssh and scp in its PATH, and the names and addresses of the guests in
LAB_GUESTS and LAB_ADDRESSES. lab-report/TEST/report.html shows what happened.
With --write and --read, clients use your software during each test. The test also fails if the software loses what it acknowledged.
With --jobs 4, lab makes up to three further clusters with the same names and addresses. They run only during the tests.
With containers and five tests or more, spare clusters boot while a test runs. --jobs 1 switches that off.

Examples:
  lab test
  lab test test/moves.sh --repeat 20
  lab test --file trixie.yaml --junit results.xml
  lab test --write ./write.sh --read ./read.sh
  lab test --jobs 4
  lab test --shard 2/5 --junit results-2.xml

Exit codes: 0 all tests passed; 1 a test failed; 2 bad input; 3 the cluster did not start; 4 another run uses the lab.`),
)
  .argument('[test...]', 'programs that end with exit code 0 if they pass; default: each file in test/')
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
    '--yes',
    'do not ask before the guests go back to how they were after lab up, or get files from outside the project',
  )
  .option('--junit <FILE>', 'also write the results as JUnit XML')
  .option('--record <NAME>', 'run no test: print "ready" when the cluster is fresh, and record it until stdin ends')
  .action(async (tests: readonly string[], options: Options) => {
    const { record } = options;
    const paths = tests.length > 0 || record !== undefined ? tests : testsIn('test');
    paths.forEach(assertProgram);
    // Also sets LAB_FILE and similar variables, so that lab commands in the tests use the same lab.
    const which = inherited(options);
    const clients = chosenClients(chosenLab(which), options);
    // Ask now, because the further clusters start without a terminal.
    if (outsideFiles(chosenLab(which), which).length > 0)
      await askForOutsideFiles(await openContext(which), { ...which, yes: options.yes });
    const question =
      'The tests take the guests back to how they were after lab up. What happened there since is lost. Go on?';
    // Without a terminal, nobody could answer. Before the first test, there is no snapshot to go back to.
    const asks = process.stdin.isTTY && (await savedTests()).length > 0;
    if (asks && !(await askConsent(options.yes, 'lab test', question))) return;
    prepareReports();
    if (record !== undefined) {
      await testAlone(chosenLab(which), []);
      return recordInput(record, freshClusters(which));
    }
    const runs = runsOf(paths, options);
    const { jobs, keep } = options;
    const hasSpare = jobs === undefined && !keep;
    const further = await (hasSpare
      ? spareLabs(which, runs.length)
      : furtherLabs(which, Math.min(jobs ?? 1, runs.length)));
    await testAlone(chosenLab(which), further);
    // With three clusters or more, lab reads a starting cluster less often, because the others need the processors.
    const pause = further.length > 1 ? 500 : undefined;
    process.exitCode = await runTests(runs, { ...options, clients, hasSpare }, [
      freshClusters(which, undefined, pause),
      ...further.map((lab) => freshClusters(lab, (snapshot) => startFurther(lab, snapshot), pause)),
    ]);
  });

/** The files in a directory, sorted. @throws BadInput if there are none */
function testsIn(directory: string): readonly string[] {
  const entries = existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : [];
  const files = entries.filter((entry) => entry.isFile()).map(({ name }) => join(directory, name));
  if (files.length > 0) return files.sort();
  throw badInput(directory, 'found no tests', 'a test is any program that ends with exit code 0 if it passes');
}

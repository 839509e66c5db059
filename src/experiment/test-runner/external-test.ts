import { withLabLock } from '../../labs/hold-lab-lock.ts';
import type { Session } from '../../labs/session.ts';
import { invalidInput } from '../../model/errors.ts';
import { prepareReportsDirectory } from '../report/reports.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createResettableCluster, toStartError } from './resettable-cluster.ts';
import { saveBeforeSuite } from './suite-snapshot.ts';

interface ExternalTestOptions {
  /** Identifies the test to other commands. */
  readonly command: string;
  /** The process that runs the whole test suite. The guests are saved before its first test. */
  readonly runnerPid: number;
  /** Approves any `lab up` prompts. */
  readonly yes?: boolean;
}

/**
 * Resets the cluster and records a test run by an external runner such as Vitest. The report has no verdict.
 * @param name - the report name
 * @param scenario - called once the cluster has been reset; recording stops when it finishes
 * @throws InvalidInputError, ClusterStartError
 */
export async function recordExternalTest(
  session: Session,
  name: string,
  scenario: (runner: ExperimentRunner) => Promise<void>,
  { command, runnerPid, yes }: ExternalTestOptions,
) {
  if (!/^[^./][^/]*$/.test(name))
    throw invalidInput(
      '--record',
      `invalid report name "${name}"; specify a name that has no slashes and does not start with a dot`,
    );
  prepareReportsDirectory([name]);
  let isLocked = false;
  await withLabLock(session, { command, kind: 'external-test', yes }, async (locked) => {
    isLocked = true;
    await saveBeforeSuite(locked, runnerPid, yes);
    const cluster = createResettableCluster(locked, { yes });
    try {
      await runExperiment(await cluster.reset(), { name, scenario, isRecordOnly: true });
    } finally {
      await cluster.close();
    }
  }).catch((error: unknown) => {
    throw isLocked ? error : toStartError(error);
  });
}

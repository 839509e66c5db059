import { emitNotice, type Session } from '../../context/session.ts';
import { invalidInput } from '../../model/errors.ts';
import { prepareReportsDirectory } from '../report/reports.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { acquireTestLock } from '../run/test-lock.ts';
import { createResettableCluster } from './resettable-cluster.ts';

/**
 * Resets the cluster and records a test run by an external runner such as Vitest. The report has no verdict.
 * @param name - the report name
 * @param scenario - called once the cluster has been reset; recording stops when it finishes
 * @param yes - approves any `lab up` prompts
 * @throws InvalidInputError, ClusterStartError
 */
export async function recordExternalTest(
  session: Session,
  name: string,
  scenario: (runner: ExperimentRunner) => Promise<void>,
  yes = false,
) {
  if (!/^[^./][^/]*$/.test(name))
    throw invalidInput(
      '--record',
      `invalid report name "${name}"; specify a name that has no slashes and does not start with a dot`,
    );
  prepareReportsDirectory([name]);
  // Vitest and Jest run test files in parallel, so another test may be using the lab. Wait for up to a week.
  const notice = setTimeout(() => emitNotice(session, 'waiting for another test to finish using this lab'), 5000);
  const release = await acquireTestLock(session, [], 7 * 24 * 3600).finally(() => clearTimeout(notice));
  const cluster = createResettableCluster(session, { yes });
  try {
    await runExperiment(await cluster.reset(), { name, scenario, isRecordOnly: true });
  } finally {
    await cluster.close();
    release();
  }
}

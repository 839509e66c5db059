import { provisionLab } from '../../api/up.ts';
import { withLabContext } from '../../labs/open.ts';
import { findOutstandingRestoreError } from '../../api/preflight/outstanding-restore.ts';
import type { Session } from '../../labs/session.ts';
import { ClusterStartError, isExpectedFailure, RunFailedError, LabError } from '../../model/errors.ts';
import { stepIds } from '../../model/ids.ts';
import { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { LabCheckOptions } from './check-options.ts';
import { canCreateCheckpoint } from '../run/checkpoint.ts';
import { confirmDangerousCommand } from '../../labs/confirm.ts';
import type { SharedCheckState } from './check-run.ts';
import { listPossibleWorkers, getFixTestLab } from './worker-count.ts';
import { withLabAndWorkers } from '../run/worker-clusters.ts';
import { type LabContext, assertRealGuests } from '../../labs/context.ts';
import { readClusterProblems } from '../../drivers/cluster-health.ts';
import { formatProblemFixes } from '../../drivers/clusters/problems.ts';

const command = 'lab check';

/**
 * Asks for confirmation before disrupting guests that cannot be restored.
 * @throws DeclinedError, InvalidInputError
 */
async function confirmDestructiveCheck(context: LabContext, { yes }: LabCheckOptions): Promise<void> {
  const { session, lab } = context;
  assertRealGuests(context, command, 'cannot run resource agents');
  if (yes || canCreateCheckpoint(context)) return;
  const warning =
    'lab check powers off guests, kills server processes and temporarily renames files that resources use.';
  await confirmDangerousCommand(
    session,
    command,
    `${warning} The guests in ${lab.name} cannot be restored from a snapshot afterwards. Continue?`,
  );
}

/**
 * Gets the user's approval, then runs `work` while holding the lab's lock.
 * @throws DeclinedError, InvalidInputError, LockHeldError
 */
export async function withConfirmedLab<T>(
  session: Session,
  options: LabCheckOptions,
  shared: SharedCheckState,
  work: (locked: Session) => Promise<T>,
): Promise<T> {
  await withLabContext(session, async (context) => {
    shared.workers = listPossibleWorkers(context, options.jobs);
    shared.fixTestLab = getFixTestLab(context);
    await confirmDestructiveCheck(context, options);
    // `lab up` would report this too, but only after its repairs.
    const outstanding = await findOutstandingRestoreError(context);
    if (outstanding) throw new ClusterStartError(outstanding.message, outstanding.advice);
  });
  const workers = shared.fixTestLab ? [...shared.workers, shared.fixTestLab] : shared.workers;
  return withLabAndWorkers(session, { command, yes: options.yes, workers }, work);
}

/**
 * Runs `lab up`.
 * @returns the error if a step failed, since a buggy agent may be the cause
 * @throws ClusterStartError
 */
export async function startLab(session: Session, yes?: boolean): Promise<RunFailedError | undefined> {
  try {
    await provisionLab(session, { brief: true, yes, skipsHealthChapter: true });
    return undefined;
  } catch (error) {
    // lab check runs the health check itself, and collects evidence if it still fails.
    if (error instanceof RunFailedError && error.exitCode === 1)
      return String(error.failedStepIds) === stepIds.resourcesHealthy ? undefined : error;
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    throw new ClusterStartError(error.message, error.advice);
  }
}

/**
 * Opens the cluster that `startLab` left behind.
 * @throws ClusterStartError if `lab up` failed for a reason other than a resource
 */
export async function openTestedCluster(
  context: LabContext,
  upError: RunFailedError | undefined,
): Promise<ClusterUnderTest> {
  if (!upError) return ClusterUnderTest.open(context, command);
  const toStartError = (reason: string) =>
    Object.assign(new ClusterStartError(`${reason}, so no scenarios were run`), { cause: upError });
  const notStarted = toStartError('the cluster failed to start');
  const tested = await ClusterUnderTest.open(context, command, 5000).catch((error: unknown) => {
    throw isExpectedFailure(error) ? notStarted : error;
  });
  const { failed = [], barred = [] } = await tested.view();
  const hasFailed = ({ id }: { readonly id: string }) => failed.some((text) => text.startsWith(id));
  const isNodeOut = barred.length > 0 || tested.nodes.length < context.lab.guests.length;
  const isCause = tested.resources.some(({ primitives }) => isNodeOut || primitives.some(hasFailed));
  if (upError.isResourceFailure && tested.nodes.length > 0 && isCause) return tested;
  throw isNodeOut ? notStarted : toStartError('lab up failed');
}

/** @throws LabError if the cluster is set not to start resources, as they would stay down even after a reboot */
export async function assertFailoverEnabled(tested: ClusterUnderTest): Promise<void> {
  const off = (await tested.view()).switchedOff?.find(({ name }) => name !== 'stonith-enabled');
  if (!off) return;
  const { lab, hosts } = tested.context;
  const problems = await readClusterProblems(lab, { host: tested.firstNode, on: (name) => hosts.host(name) });
  const own = problems.filter(({ message }) => message === off.message);
  throw new LabError(`failover is disabled: ${off.message}`, formatProblemFixes(own, lab.guests)[0]);
}

import { provisionLab } from '../../api/up.ts';
import type { LabContext } from '../../context/context.ts';
import type { Session } from '../../context/session.ts';
import { ClusterStartError, isExpectedFailure, RunFailedError } from '../../model/errors.ts';
import { stepIds } from '../../model/ids.ts';
import { ClusterUnderTest } from '../observer/cluster-under-test.ts';

const command = 'lab check';

/**
 * Runs `lab up`.
 * @returns the error if a step failed, since a buggy agent may be the cause
 * @throws ClusterStartError
 */
export async function startLab(session: Session, yes?: boolean): Promise<RunFailedError | undefined> {
  try {
    await provisionLab(session, { brief: true, yes });
    return undefined;
  } catch (error) {
    // lab check runs the health check itself, and collects evidence if it still fails.
    if (error instanceof RunFailedError)
      return String(error.failedStepIds) === stepIds.resourcesHealthy ? undefined : error;
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    throw new ClusterStartError(error.message, error.hint);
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
  const startError = new ClusterStartError('the cluster failed to start, so no scenarios were run');
  startError.cause = upError;
  const tested = await ClusterUnderTest.open(context, command, 5000).catch((error: unknown) => {
    throw isExpectedFailure(error) ? startError : error;
  });
  const { failed = [], barred = [] } = await tested.view();
  const hasFailed = ({ id }: { readonly id: string }) => failed.some((text) => text.startsWith(id));
  const isNodeOut = barred.length > 0 || tested.nodes.length < context.lab.guests.length;
  const isCause = tested.resources.some(({ primitives }) => isNodeOut || primitives.some(hasFailed));
  if (upError.isResourceFailure && tested.nodes.length > 0 && isCause) return tested;
  throw startError;
}

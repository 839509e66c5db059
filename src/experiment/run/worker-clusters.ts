import { existsSync } from 'node:fs';
import { preRestoreChapterIds } from '../../../recipes/runs/up.ts';
import { withLabLock } from '../../labs/hold-lab-lock.ts';
import { destroyLab } from '../../api/destroy.ts';
import { emitNotice, toQuietSession, type Session } from '../../labs/session.ts';
import { provisionLab } from '../../api/up.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { invalidInput, isExpectedFailure } from '../../model/errors.ts';
import { pluralize } from '../../util/text.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { withCleanupOnExit } from './test-processes.ts';
import type { LabContext } from '../../labs/context.ts';
import type { WorkerLocation } from '../../labs/place.ts';

/*
 * `lab test --jobs 4` and `lab check --jobs 4` use four clusters: the primary one from `lab up` and three workers.
 * A worker is the same lab with a different XDG_STATE_HOME. If the place can do so, it is a clone of the primary
 * cluster. Workers exist only while the command is running.
 */

export interface WorkerCluster extends WorkerLocation {
  readonly session: Session;
}

export const canCloneRunningCluster = ({ place }: LabContext): boolean =>
  place.capabilities.workers?.cloning !== undefined;

/** Requires `canCloneRunningCluster`. */
export const getCloning = ({ place }: LabContext) =>
  assertDefined(place.capabilities.workers?.cloning, 'a place that can clone the lab');

/**
 * Returns a session and a location for each of `jobs - 1` worker clusters, or fewer if memory is short. Does not
 * start them.
 * @param prefix - the prefix for their directory names
 * @throws InvalidInputError if the place has no worker clusters
 */
export function allocateWorkerClusters(
  { session, lab, place }: LabContext,
  jobs: number,
  prefix = '',
): readonly WorkerCluster[] {
  if (jobs <= 1) return [];
  const { workers } = place.capabilities;
  if (!workers)
    throw invalidInput(
      '--jobs',
      `running tests in parallel requires a local sandbox, but this lab runs on ${formatLabLocation(lab)}`,
      'omit --jobs, or log in to that host and run the command there with --host sandbox',
    );
  const availableMib = process.availableMemory() / 2 ** 20;
  const maxClusters = Math.max(1, Math.floor(availableMib / workers.getMemoryMiB()));
  if (maxClusters < jobs)
    emitNotice(
      session,
      `there is only enough free memory for ${pluralize(maxClusters, 'cluster')} (${jobs} requested)`,
    );
  return Array.from({ length: Math.min(jobs, maxClusters) - 1 }, (_, n): WorkerCluster => {
    const location = workers.locate(`${prefix}${n + 2}`);
    const env = { ...process.env, XDG_STATE_HOME: location.stateHome };
    // Pass `hypervisor` explicitly, or a new worker would not inherit it from the primary cluster.
    const workerSession = { ...toQuietSession(session), hypervisor: lab.hypervisor, env };
    return { ...location, session: workerSession };
  });
}

/** Makes a worker part of the primary session's experiment, whose record of a due restore it inherits when cloned. */
export const shareLabLock = (worker: WorkerCluster, { heldLock }: Session): WorkerCluster => ({
  ...worker,
  session: { ...worker.session, heldLock },
});

/**
 * Starts a cloned worker's sandbox. Its guests start later, when the snapshot is restored.
 * @throws RunFailedError
 */
export const startWorkerSandbox = ({ session }: WorkerCluster) =>
  provisionLab(session, { yes: true, only: preRestoreChapterIds });

/**
 * Removes any of the workers that exist. Failures are only logged, since they have no bearing on the test result.
 */
export async function removeWorkerClusters(primary: Session, workers: readonly WorkerCluster[]): Promise<void> {
  const remove = ({ session, directory }: WorkerCluster) =>
    destroyLab({ ...session, signal: undefined }, { yes: true }).catch((error: unknown) => {
      if (!isExpectedFailure(error)) throw error;
      emitNotice(
        primary,
        `could not remove the worker cluster with state directory ${directory} ` +
          `(lab destroy will remove it): ${error.message}`,
      );
    });
  await Promise.all(workers.filter(({ directory }) => existsSync(directory)).map(remove));
}

/**
 * Runs `lab check` or `lab test` while holding the lab's lock, after removing the workers that a killed run has left.
 * @param work - receives the session that holds the lock
 * @throws LockHeldError, InterruptedError
 */
export function withLabAndWorkers<T>(
  session: Session,
  {
    workers,
    ...options
  }: { readonly command: string; readonly yes?: boolean; readonly workers: readonly WorkerCluster[] },
  work: (locked: Session) => Promise<T>,
): Promise<T> {
  return withLabLock(session, { ...options, kind: 'test-run' }, (locked) =>
    withCleanupOnExit(workers, async () => {
      await removeWorkerClusters(locked, workers);
      return work(locked);
    }),
  );
}

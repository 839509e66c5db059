import { existsSync } from 'node:fs';
import { preRestoreChapterIds } from '../../../recipes/runs/up.ts';
import { hasContainerGuests } from '../../config/lab.ts';
import type { LabContext } from '../../labs/open.ts';
import { withLabLock } from '../../labs/hold-lab-lock.ts';
import { destroyLab } from '../../api/destroy.ts';
import { getOuterSandboxLab } from '../../places/sandbox/provider.ts';
import { emitNotice, toQuietSession, type Session } from '../../labs/session.ts';
import { provisionLab } from '../../api/up.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { invalidInput, isExpectedFailure } from '../../model/errors.ts';
import { pluralize } from '../../util/text.ts';
import { getSandboxMemoryMiB } from '../../places/sandbox/host/requirements.ts';
import { type SandboxPaths, getWorkerSandboxPaths, getWorkerStateHome } from '../../places/sandbox/host/paths.ts';
import { getHostPaths } from '../../config/paths.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { sh } from '../../model/sh.ts';
import copySandboxScript from '../../places/sandbox/host/copy-sandbox.sh';
import { inMountNamespaceArgv } from '../../places/sandbox/namespaces.ts';
import { withCleanupOnExit } from './test-processes.ts';

/*
 * `lab test --jobs 4` and `lab check --jobs 4` use four clusters: the primary one from `lab up` and three workers.
 * A worker is the same lab with a different XDG_STATE_HOME, which gives it its own sandbox. Sandboxes are isolated
 * from each other, so all clusters use the same names and addresses.
 * With containers, a worker is a clone of the primary cluster. Workers exist only while the command is running.
 */

export interface WorkerCluster {
  readonly session: Session;
  readonly sandbox: SandboxPaths;
}

export const canCloneRunningCluster = ({ lab, sandbox }: LabContext): boolean =>
  hasContainerGuests(lab) && sandbox !== undefined && !sandbox.machine.login && lab.hosts.length === 1;

/**
 * Returns a session and sandbox paths for each of `jobs - 1` worker clusters, or fewer if memory is short. Does not
 * start them.
 * @param prefix - the prefix for their directory names
 * @throws InvalidInputError if the lab is not in a local sandbox
 */
export function allocateWorkerClusters(
  { session, lab, sandbox }: LabContext,
  jobs: number,
  prefix = '',
): readonly WorkerCluster[] {
  if (jobs <= 1) return [];
  if (!sandbox || sandbox.machine.login)
    throw invalidInput(
      '--jobs',
      `running tests in parallel requires a local sandbox, but this lab runs on ${formatLabLocation(lab)}`,
      'omit --jobs, or log in to that host and run the command there with --host sandbox',
    );
  const availableMib = process.availableMemory() / 2 ** 20;
  const maxClusters = Math.max(1, Math.floor(availableMib / getSandboxMemoryMiB(getOuterSandboxLab(lab))));
  if (maxClusters < jobs)
    emitNotice(
      session,
      `there is only enough free memory for ${pluralize(maxClusters, 'cluster')} (${jobs} requested)`,
    );
  return Array.from({ length: Math.min(jobs, maxClusters) - 1 }, (_, n): WorkerCluster => {
    const cluster = `${prefix}${n + 2}`;
    const env = { ...process.env, XDG_STATE_HOME: getWorkerStateHome(sandbox, cluster) };
    // Pass `hypervisor` explicitly, or a new worker would not inherit it from the primary cluster.
    const workerSession = { ...toQuietSession(session), hypervisor: lab.hypervisor, env };
    return { session: workerSession, sandbox: getWorkerSandboxPaths(lab.name, sandbox, cluster) };
  });
}

/** Makes a worker part of the primary session's experiment, whose record of a due restore it inherits when cloned. */
export const shareLabLock = (worker: WorkerCluster, { heldLock }: Session): WorkerCluster => ({
  ...worker,
  session: { ...worker.session, heldLock },
});

/**
 * Copies the primary cluster's sandbox and one of its snapshots, including any manually edited files.
 * @throws CommandFailedError
 */
export async function cloneClusterToWorker(
  primary: LabContext,
  { sandbox }: WorkerCluster,
  snapshot: string,
): Promise<void> {
  const { state, machine } = assertDefined(primary.sandbox, 'a sandbox');
  const copy = sh(copySandboxScript, state, sandbox.state, getHostPaths(primary.lab).snapshots, snapshot);
  await runOrThrow(primary.hosts.host(machine.name), inMountNamespaceArgv(machine, copy));
}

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
  const remove = ({ session, sandbox }: WorkerCluster) =>
    destroyLab({ ...session, signal: undefined }, { yes: true }).catch((error: unknown) => {
      if (!isExpectedFailure(error)) throw error;
      emitNotice(
        primary,
        `could not remove the worker cluster with state directory ${sandbox.state} ` +
          `(lab destroy will remove it): ${error.message}`,
      );
    });
  await Promise.all(workers.filter(({ sandbox }) => existsSync(sandbox.state)).map(remove));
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
  const sandboxes = workers.map(({ sandbox }) => sandbox);
  return withLabLock(session, { ...options, kind: 'test-run' }, (locked) =>
    withCleanupOnExit(sandboxes, async () => {
      await removeWorkerClusters(locked, workers);
      return work(locked);
    }),
  );
}

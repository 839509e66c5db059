import { availableParallelism, cpus } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { emitNotice } from '../../labs/session.ts';
import { invalidInput } from '../../model/errors.ts';
import { pluralize } from '../../util/text.ts';
import { isInsideLabTest } from '../run/test-processes.ts';
import {
  canCloneRunningCluster,
  type WorkerCluster,
  allocateWorkerClusters,
  getCloning,
} from '../run/worker-clusters.ts';
import type { CheckRun } from './check-run.ts';
import { type LabContext, toQuietContext } from '../../labs/context.ts';

/* Decides how many clusters `lab check` spreads its scenarios across. */

/**
 * Used without `--jobs`. Starting a worker cluster takes as long as a batch or two, so each should run several. A
 * cluster that boots or fails over keeps two CPUs busy. With fewer, the measured outages are too long.
 */
const defaults = { maxClusters: 6, batchesPerCluster: 3, cpusPerCluster: 2 };

/** Checks whether the cluster may be cloned without an explicit `--jobs`. */
function canCloneByDefault(context: LabContext): boolean {
  const { mounts, networks } = context.lab;
  // All clusters would write to the same user directory or the same external servers.
  const hasExternalEffects = mounts.some(({ writable }) => writable) || networks.some(({ lan }) => lan);
  return canCloneRunningCluster(context) && !hasExternalEffects && !isInsideLabTest();
}

/** Returns the worker cluster used to verify fixes, or undefined if the lab may not be cloned. */
export const getFixTestLab = (context: LabContext): WorkerCluster | undefined =>
  canCloneByDefault(context) ? allocateWorkerClusters(toQuietContext(context), 2, 'fix-')[0] : undefined;

/**
 * Lists the worker clusters that a check may use.
 * @param jobs - undefined to choose automatically
 * @throws InvalidInputError if several jobs are requested but the lab cannot be cloned
 */
export function listPossibleWorkers(context: LabContext, jobs: number | undefined): readonly WorkerCluster[] {
  if (jobs === undefined)
    return canCloneByDefault(context)
      ? allocateWorkerClusters(toQuietContext(context), defaults.maxClusters, 'check-')
      : [];
  if (jobs <= 1 || canCloneRunningCluster(context)) return allocateWorkerClusters(context, jobs, 'check-');
  const expected = 'container guests in a local single-host sandbox; other labs cannot be cloned while running';
  throw invalidInput('--jobs', `running ${jobs} jobs requires ${expected}`, 'omit --jobs');
}

/** Returns how many clusters are worth starting, and have the CPUs that they need. */
export function computeClusterCount(batches: number, idleCpus: number): number {
  // Even an idle machine has a little less than all of its CPUs free.
  const fitting = Math.floor(Math.round(idleCpus) / defaults.cpusPerCluster);
  return Math.max(1, Math.min(Math.round(batches / defaults.batchesPerCluster), fitting));
}

/** Measures how many of the available CPUs are idle, sampling for half a second. */
async function measureIdleCpus(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [before, startedAt] = [idleMs(), performance.now()];
  await setTimeout(500);
  return Math.min(availableParallelism(), (idleMs() - before) / (performance.now() - startedAt));
}

/**
 * Selects the worker clusters that are worth starting and that fit on this machine.
 * @param jobs - undefined to choose automatically
 * @throws CommandFailedError
 */
export async function selectWorkerClusters(
  run: CheckRun,
  batches: number,
  jobs?: number,
): Promise<readonly WorkerCluster[]> {
  const { context } = run.tested;
  const possible = run.shared.workers;
  const isPointless = jobs === undefined && computeClusterCount(batches, availableParallelism()) === 1;
  if (!run.checkpoint || possible.length === 0 || isPointless) return [];
  const desired =
    Math.min(possible.length + 1, batches, jobs ?? computeClusterCount(batches, await measureIdleCpus())) - 1;
  if (desired <= 0) return [];
  const copies = await getCloning(context).countClonesThatFit(run.checkpoint.name, desired);
  if (copies < desired && jobs !== undefined)
    emitNotice(
      context.session,
      `running only ${pluralize(copies + 1, 'cluster')} because of limited disk space or per-user kernel limits`,
    );
  return possible.slice(0, copies);
}

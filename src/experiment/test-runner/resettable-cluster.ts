import { hash } from 'node:crypto';
import { stepIds } from '../../model/ids.ts';
import { selectMountChapters } from '../../../recipes/runs/parts.ts';
import {
  deleteSnapshot,
  listSnapshots,
  restoreWithoutPrompt,
  restoreSnapshot,
  saveSnapshot,
  getSnapshotDriver,
} from '../../api/snapshot.ts';
import { stopLab } from '../../api/down.ts';
import { provisionLab } from '../../api/up.ts';
import type { Lab } from '../../config/lab.ts';
import { type OciDigestMap, listOciSources, applyOciDigests } from '../../config/oci.ts';
import { openLabContext, withLabContext } from '../../labs/open.ts';
import { confirmFilesOutsideProject } from '../../api/preflight/outside-files.ts';
import { runChapters } from '../../api/run-chapters.ts';
import { emitNotice, toQuietSession, type Session } from '../../labs/session.ts';
import { getDrivers } from '../../drivers/index.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { InvalidInputError, isExpectedFailure, ClusterStartError, RunFailedError } from '../../model/errors.ts';
import type { StepEvent } from '../../model/event.ts';
import { startRecording } from '../run/recording.ts';
import type { Testbed } from '../run/run-experiment.ts';
import { buildSshMultiplexingArgs } from '../programs/shared-logins.ts';
import { getCallLogPath, prepareTestEnvironment } from '../programs/test-environment.ts';
import { startCpuPressureMeter } from '../observer/cpu-pressure.ts';
import { buildUpChapters } from '../../api/up-chapters.ts';
import { type LabContext, toQuietContext } from '../../labs/context.ts';
import { labCommand, labUp } from '../../model/hint.ts';
import { hasExecutableBit, type LocalDirectory, type LocalFile, type GuestSetup } from '../../config/guest-content.ts';

/**
 * Returns the name of the clean cluster's snapshot, derived from lab.yaml and every file and image it references.
 * The contents of mounted directories are excluded because they are refreshed for each test.
 */
export function getTestSnapshotName(lab: Lab): string {
  // A value with a `digest` method is a file or directory referenced by lab.yaml.
  const withContent = (_: string, value: { readonly digest?: unknown } | null | undefined) =>
    typeof value?.digest === 'function' ? fingerprint(value as LocalFile | LocalDirectory) : value;
  const mounts = lab.mounts.map(({ from, to, writable }) => [from.path, to, writable]);
  // Version 1.0.0 had a `hostCluster` key in this position. Keep it in the digest so that old snapshots stay valid.
  const { name, firstHost, hosts, machine, directory, ...rest } = lab;
  const values = { name, firstHost, hosts, machine, directory, hostCluster: 'none', ...rest, mounts };
  return `test-${hash('sha256', JSON.stringify(values, withContent)).slice(0, 12)}`;
}

/** A directory's digest covers its files' modes, but a file's digest covers only its content. */
const fingerprint = (local: LocalFile | LocalDirectory) =>
  'mode' in local && hasExecutableBit(local) ? `${local.digest()}+x` : local.digest();

/**
 * Runs `work` on a lab that may not be running yet.
 * @returns undefined on failure, leaving the subsequent `lab up` to repair or report the problem
 */
export const tryWithContext = <T>(
  session: Session,
  work: (context: LabContext) => Promise<T>,
): Promise<T | undefined> =>
  withLabContext(session, work, { changes: true }).catch((error: unknown) => {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    return undefined;
  });

/**
 * Lists the snapshots saved by earlier test runs, excluding user snapshots such as `test-before-upgrade`.
 * @returns undefined if the snapshots cannot be read
 */
export async function readTestSnapshotNames(context: LabContext): Promise<readonly string[] | undefined> {
  try {
    return (await listSnapshots(context)).map(({ name }) => name).filter((name) => /^test-[\da-f]{12}$/.test(name));
  } catch (error) {
    // The host is probably not running yet. If there is another cause, the subsequent `lab up` reports it.
    if (isExpectedFailure(error)) return undefined;
    throw error;
  }
}

/** A cluster that is snapshotted after `lab up` and restored before each test. */
export interface ResettableCluster {
  /**
   * Resets the cluster to its clean state, starting it if necessary.
   * @throws ClusterStartError
   * @throws InvalidInputError if the lab does not support snapshots
   */
  readonly reset: () => Promise<Testbed>;
  readonly close: () => Promise<void>;
}

interface ClusterOptions {
  /** Approves any `lab up` prompts, such as replacing a guest whose image has changed. */
  readonly yes?: boolean;
  /** Starts the cluster and saves the named snapshot. Called if the snapshot is missing or cannot be restored. */
  readonly start?: (session: Session, snapshot: string, yes: boolean) => Promise<void>;
  /** The minimum polling interval while the cluster is starting, in milliseconds. */
  readonly pause?: number;
  /** Called once, after the first reset. */
  readonly onOpen?: (context: LabContext, snapshot: string) => Promise<void>;
  /** Returns the snapshot name. By default, the name is derived from lab.yaml. */
  readonly snapshot?: () => string;
}

/** Creates a function that returns the test snapshot name for the current lab.yaml. */
export function createSnapshotNameReader(session: Session): () => Promise<string> {
  // Read the digests only once, so that all tests in a run use the same images.
  let digests: OciDigestMap | undefined;
  return async () => {
    const lab = loadLabConfig(session);
    digests ??=
      listOciSources(lab).length > 0
        ? await withLabContext(session, (context) => context.place.resolveImageDigests(context))
        : new Map();
    return getTestSnapshotName(applyOciDigests(lab, digests));
  };
}

/** Creates a handle that resets a lab's cluster for each test. Its connections stay open between tests. */
export function createResettableCluster(session: Session, options: ClusterOptions = {}): ResettableCluster {
  const { yes = false, start = startAndSnapshotCluster, pause, onOpen } = options;
  let context: LabContext | undefined;
  let isFirstUse = true;
  const readSnapshotName = createSnapshotNameReader(session);

  async function close(): Promise<void> {
    await context?.hosts.close();
    context = undefined;
  }

  /** Returns undefined if the restore fails, leaving `lab up` to repair the cluster or report the problem. */
  async function tryRestore(snapshot: string): Promise<LabContext | undefined> {
    try {
      if (!context) {
        context = await openLabContext(session);
        if (!(await listSnapshots(context)).some(({ name }) => name === snapshot)) return undefined;
      }
      await refreshMounts(context, 'shares');
      await restoreWithoutPrompt({ ...toQuietContext(context), pause: pause ?? context.pause }, snapshot);
      await refreshMounts(context, 'copies');
      return context;
    } catch (error) {
      if (!isExpectedFailure(error) || error instanceof InvalidInputError) throw error;
      return undefined;
    }
  }

  async function startAndOpen(snapshot: string): Promise<LabContext> {
    await close();
    await start(session, snapshot, yes);
    context = await openLabContext(session);
    // `start` may have finished by restoring a snapshot.
    await refreshMounts(context, 'copies');
    return context;
  }

  async function reset(): Promise<Testbed> {
    const snapshot = options.snapshot?.() ?? (await readSnapshotName());
    const opened = (await tryRestore(snapshot)) ?? (await startAndOpen(snapshot));
    if (isFirstUse) await onOpen?.(opened, snapshot);
    isFirstUse = false;
    const calls = getCallLogPath(opened);
    return {
      record: (name) => startRecording(opened, name, calls),
      async environment() {
        const environment = await prepareTestEnvironment(opened, await buildSshMultiplexingArgs());
        if (environment.tunnel) await closeIdleSessions(opened);
        return { ...environment, env: { ...environment.env, LAB_CALLS: calls } };
      },
      startCpuPressureMeter: () => startCpuPressureMeter(opened),
      signal: session.signal,
    };
  }

  return { reset, close };
}

/**
 * Closes the shells with which lab reads a remote sandbox. sshd allows ten sessions, beyond which a test's own lab
 * commands must log in again, which is slow and needs an SSH key.
 */
async function closeIdleSessions({ lab, hosts, place }: LabContext): Promise<void> {
  // Without Pacemaker, the recording keeps reading each node's health.
  if (getDrivers(lab).cluster.service) await hosts.forget(place.machines[0]);
  else hosts.kill();
}

/**
 * Updates a running lab with the current contents of its mounted directories.
 * @param part - `shares` applies to local containers at their next boot; `copies` applies to all other guests
 * @throws any error from `runChapters`
 */
async function refreshMounts(context: LabContext, part: 'shares' | 'copies'): Promise<void> {
  if (context.lab.mounts.length === 0) return;
  const chapters = selectMountChapters(buildUpChapters(context), part);
  if (chapters.length === 0) return;
  await confirmFilesOutsideProject(context, {});
  await runChapters(toQuietContext(context), chapters, { command: labUp, brief: true });
}

/**
 * Awaits a restore and returns whether it succeeded. If not, `lab up` repairs the cluster or reports the problem.
 */
async function didRestoreSucceed(restore: Promise<void>): Promise<boolean> {
  try {
    await restore;
    return true;
  } catch (error) {
    if (isExpectedFailure(error)) return false;
    throw error;
  }
}

/** Converts a failure to open the lab, whose exit code of 1 would mean that a test has failed. */
export const toStartError = (error: unknown): unknown =>
  isExpectedFailure(error) && error.exitCode === 1 ? new ClusterStartError(error.message, error.advice) : error;

/** Returns an error handler that reports an expected failure, and then throws a `ClusterStartError`. */
export const rethrowAsStartError =
  (session: Session, message = 'the cluster or a resource failed to start, so no tests were run') =>
  (error: unknown): never => {
    const isInvalidFile = error instanceof RunFailedError && error.exitCode === 2;
    if (!isExpectedFailure(error) || isInvalidFile) throw error;
    // A failed run has already reported its cause through events.
    if (!(error instanceof RunFailedError)) emitNotice(session, error.explain());
    throw Object.assign(new ClusterStartError(message), { cause: error });
  };

/**
 * Starts the cluster with `lab up` and saves the test snapshot.
 * @throws ClusterStartError
 */
export async function startAndSnapshotCluster(session: Session, snapshot: string, isApproved: boolean): Promise<void> {
  const yes = { yes: true };
  // Restore any earlier snapshot first, since a test may have damaged the cluster badly enough to break `lab up`.
  const isRestored = await tryWithContext(toQuietSession(session), async (context) => {
    const [earlier] = (await readTestSnapshotNames(context)) ?? [];
    return earlier !== undefined && didRestoreSucceed(restoreSnapshot(context, earlier, yes));
  });
  // Restored guests hold no user data that `lab up` could destroy.
  const options = { brief: true, yes: isApproved || isRestored === true };
  const restart = async (reason: string) => {
    emitNotice(session, `${reason}; restarting the guests`);
    await stopLab(session, yes);
    return provisionLab(session, options);
  };
  const start = async () => {
    const { lab, steps } = await provisionLab(session, options).catch((error: unknown) => {
      // Restart the guests here, since the restore above would undo a manual restart.
      if (!(isRestored && error instanceof RunFailedError && error.needsRestart)) throw error;
      return restart('a configuration change cannot be applied while the guests are running');
    });
    // Restart VMs before saving them, or the snapshot would keep outdated programs in memory.
    if (lab.guestCapabilities.hasOwnKernel && mayRunOldPrograms(lab, steps))
      await restart('processes in the guests may still be using old versions of files that have changed');
  };
  const throwStartError = rethrowAsStartError(session);
  await start().catch(throwStartError);
  await withLabContext(session, async (context) => {
    const existed = await saveAndPruneSnapshots(context, snapshot).catch(
      rethrowAsStartError(session, 'could not snapshot the cluster, so no tests were run'),
    );
    // If the snapshot already existed, restoring it failed earlier. Retry, since `lab up` may have fixed the cause.
    // Always restore guests that boot on every restore, or the first test would differ from the rest.
    if (existed || getSnapshotDriver(context).boots)
      await restoreWithVerboseRetry(context, snapshot).catch(throwStartError);
  });
}

/** Returns whether a guest may still be running programs that predate the last change to its `setup`. */
function mayRunOldPrograms({ guests }: Lab, steps: readonly StepEvent[]): boolean {
  const isNew = (guest: string) => steps.some(({ id, verdict }) => id === stepIds.clone(guest) && verdict === 'change');
  const hasUserContent = ({ files, packageFiles, run }: GuestSetup) =>
    files.length + packageFiles.length + run.length > 0;
  return guests.some(({ name, setup }) => setup && hasUserContent(setup) && !isNew(name));
}

/**
 * Saves the test snapshot and deletes outdated ones.
 * @returns whether the snapshot already existed
 */
async function saveAndPruneSnapshots(context: LabContext, snapshot: string): Promise<boolean> {
  const saved = (await readTestSnapshotNames(context)) ?? [];
  for (const old of saved) if (old !== snapshot) await deleteSnapshot(toQuietContext(context), old);
  if (saved.includes(snapshot)) return true;
  await saveSnapshot(context, snapshot);
  return false;
}

/** Restores a snapshot silently. On failure, retries with output enabled so that the user can see the cause. */
async function restoreWithVerboseRetry(context: LabContext, snapshot: string): Promise<void> {
  const yes = { yes: true };
  if (!(await didRestoreSucceed(restoreSnapshot(toQuietContext(context), snapshot, yes))))
    await restoreSnapshot(context, snapshot, { ...yes, command: labCommand('test') });
}

import { selectRestartChapters } from '../../recipes/runs/parts.ts';
import {
  cleanShutdownChapter,
  coversHost,
  deleteSnapshotChapter,
  finishSaveChapter,
  restoreSnapshotChapter,
  saveSnapshotChapter,
} from '../../recipes/runs/snapshot.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { readClusterProblems } from '../drivers/cluster-health.ts';
import { type ClusterProblem, isRiskWarning } from '../drivers/clusters/problems.ts';
import { listReplicaNodes } from '../drivers/clusters/view.ts';
import { isClusterManaged } from '../drivers/manual-cluster.ts';
import { filterAsync } from '../util/async-arrays.ts';
import { getDrivers } from '../drivers/index.ts';
import { readUnfinishedRestore } from '../facts/unfinished-restore.ts';
import { readUnfinishedSave } from '../facts/unfinished-save.ts';
import { getPrimaryGuest } from '../config/lab.ts';
import { getMountCopyReason } from '../config/mounts.ts';
import { forgetLastSuite } from '../labs/last-suite.ts';
import { invalidInput, readIfReachable, RefusedError } from '../model/errors.ts';
import type { Snapshot, SnapshotDriver } from '../model/snapshots.ts';
import { confirmFilesOutsideProject } from './preflight/outside-files.ts';
import { clearRestoreDue, readOutstandingRestore } from './preflight/outstanding-restore.ts';
import { confirmDangerousCommand } from '../labs/confirm.ts';
import { assertLayoutApplied } from './preflight/unapplied-edits.ts';
import { assertSnapshotLayoutMatches } from '../steps/snapshot-layout.ts';
import { emitNotice } from '../labs/session.ts';
import { assertLabOwnership, type CommonRunOptions, runChapters } from './run-chapters.ts';
import type { LabContext } from '../labs/context.ts';
import { buildUpChapters } from './up-chapters.ts';
import { type Hint, advise, labCommand, labUp, type Advice, formatHint } from '../model/hint.ts';

interface RestoreOptions extends CommonRunOptions {
  /** The command that the user ran, if the restore is only one part of it. */
  readonly command?: Advice;
}

const createSnapshotError = (message: string, hint: Hint) => invalidInput('lab snapshot', message, hint);

/** Whether the lab supports point-in-time snapshots. */
export const canSnapshot = (context: LabContext): boolean =>
  context.lab.hosts.length === 1 &&
  getDrivers(context.place.getSnapshotTarget(context.lab)).hypervisor.snapshots !== undefined;

/**
 * Returns the hypervisor's snapshot operations for this lab.
 * @throws InvalidInputError if the lab does not support snapshots
 */
export function getSnapshotDriver(context: LabContext): SnapshotDriver {
  if (context.lab.hosts.length > 1)
    throw createSnapshotError('snapshots of multi-host labs are not supported', 'use a single-host lab');
  const lab = context.place.getSnapshotTarget(context.lab);
  const snapshots = getDrivers(lab).hypervisor.snapshots?.(lab);
  if (snapshots) return snapshots;
  const backUp = advise('to back up the lab, run ', labCommand('down'), ' and copy all guest disks and shared disks');
  throw createSnapshotError(
    'snapshots are not supported on a dedicated Xen host, which cannot save guest memory and disks atomically; ' +
      'lab test depends on them too',
    getDrivers(lab).hypervisor.sandbox
      ? advise(backUp, '; to use snapshots, create the lab with --host sandbox')
      : backUp,
  );
}

/**
 * Checks a snapshot name. QEMU would treat a number as an ID and split a name at spaces.
 * @throws InvalidInputError
 */
function assertValidName(name: unknown): void {
  if (typeof name === 'string' && /^[A-Za-z][\w.-]{0,39}$/.test(name)) return;
  const quotedName = JSON.stringify(String(name).slice(0, 60));
  throw createSnapshotError(
    `invalid snapshot name ${quotedName}`,
    'use up to 40 letters, digits, underscores, dots or hyphens, starting with a letter',
  );
}

/**
 * Lists the lab's snapshots, oldest first.
 * @throws InvalidInputError if the lab does not support snapshots
 */
export const listSnapshots = (context: LabContext): Promise<readonly Snapshot[]> =>
  getSnapshotDriver(context).list((host) => context.hosts.host(host));

export const hasSnapshot = async (context: LabContext, name: string): Promise<boolean> =>
  (await listSnapshots(context)).some((snapshot) => snapshot.name === name);

/** @throws InvalidInputError if the lab has no such snapshot */
async function assertSnapshotExists(context: LabContext, name: string): Promise<void> {
  const names = (await listSnapshots(context)).map((snapshot) => snapshot.name);
  if (names.includes(name)) return;
  throw createSnapshotError(
    `snapshot "${name}" does not exist`,
    advise(
      'available snapshots: ',
      names.join(', ') || advise('none; to create one, run: ', labCommand('snapshot', 'save', 'NAME')),
    ),
  );
}

/**
 * Checks that `lab up` has created the guests that a snapshot would record, or that a restore would start.
 * @throws RefusedError
 */
async function assertGuestsCreated(context: LabContext, action: string): Promise<void> {
  const { lab, hosts } = context;
  if (coversHost(lab, getSnapshotDriver(context))) return;
  assertLayoutApplied(context, action);
  const { readState } = getDrivers(lab).hypervisor;
  const [guest] = await filterAsync(lab.guests, async (item) => !(await readState(hosts.host(item.host), item)));
  if (!guest) return;
  throw new RefusedError(
    `cannot ${action}, because lab up has not finished creating ${guest.name}`,
    advise('to finish building the lab, run: ', labUp),
  );
}

/**
 * Saves the memory and disks of all guests.
 * @throws any error from `runChapters`
 */
export async function saveSnapshot(context: LabContext, name: string): Promise<void> {
  assertValidName(name);
  const command = labCommand('snapshot', 'save', name);
  const [exists, unfinished] = await Promise.all([hasSnapshot(context, name), readInterruptedSave(context)]);
  if (exists && unfinished !== name && !context.journal.isResuming(formatHint(command)))
    throw createSnapshotError(
      `snapshot "${name}" already exists`,
      advise('to delete it, run: ', labCommand('snapshot', 'delete', name)),
    );
  if (unfinished === undefined) await assertGuestsCreated(context, 'save a snapshot');
  const chapters = [saveSnapshotChapter(context.lab, getSnapshotDriver(context), name, unfinished)];
  if (unfinished !== undefined || !(await needsCleanShutdown(context))) {
    await runChapters(context, chapters, { command });
    return;
  }
  try {
    await runChapters(context, [cleanShutdownChapter(context.lab)], { command });
    await runChapters(context, chapters, { command });
  } finally {
    // Restart even after Ctrl-C.
    const session = { ...context.session, signal: context.session.broken };
    await restartCluster({ ...context, session }, { command: labUp, yes: true });
  }
}

/**
 * Checks whether to stop the resources for a snapshot. Restoring one without memory is like a power cut of all
 * nodes, after which a primary with replicas may need an operator. A cluster with any problem is saved as it is,
 * because restarting it would erase the problem.
 */
async function needsCleanShutdown(context: LabContext): Promise<boolean> {
  const { lab, hosts } = context;
  if (!getSnapshotDriver(context).boots || !isClusterManaged(lab)) return false;
  // A paused guest would not respond.
  const { hypervisor, cluster } = getDrivers(lab);
  const states = await Promise.all(lab.guests.map((guest) => hypervisor.readState(hosts.host(guest.host), guest)));
  if (states.some((state) => state !== 'running')) return false;
  const on = (name: string) => hosts.host(name);
  const host = on(getPrimaryGuest(filterLabToNodes(lab)).name);
  const view = await readIfReachable(() => cluster.view(host));
  if (!view || listReplicaNodes(view).length === 0) return false;
  const problems = await readIfReachable(() => readClusterProblems(lab, { host, on }, { view }));
  // A restart keeps the configuration, including its gaps in fencing, and the agents report their risks again.
  const survivesRestart = (problem: ClusterProblem) =>
    problem.area === 'fencing' || problem.name === 'resource-disabled' || isRiskWarning(problem);
  return problems?.every(survivesRestart) ?? false;
}

/**
 * Boots the guests and starts the cluster, without applying lab.yaml.
 * @param withResources - whether to also wait for its resources
 * @throws any error from `runChapters`
 */
export async function restartCluster(
  context: LabContext,
  options: RestoreOptions & { readonly command: Advice },
  withResources = true,
): Promise<void> {
  // Allow steps to be rerun: on a busy machine, Pacemaker's controller can exit at startup and get its node fenced.
  const runOptions = { ...options, brief: true, mayRerunSteps: true };
  await runChapters(context, selectRestartChapters(buildUpChapters(context), withResources), runOptions);
}

/**
 * Deletes a snapshot without prompting.
 * @throws any error from `runChapters`
 */
export async function deleteSnapshot(context: LabContext, name: string): Promise<void> {
  assertValidName(name);
  const command = labCommand('snapshot', 'delete', name);
  if (!context.journal.isResuming(formatHint(command))) await assertSnapshotExists(context, name);
  await runChapters(context, [deleteSnapshotChapter(context.lab, getSnapshotDriver(context), name)], {
    isDestructionRequested: true,
    command,
  });
  await clearRestoreDue(context, name);
}

/**
 * Restores a snapshot after asking for approval.
 * @throws any error from `runChapters`
 */
export async function restoreSnapshot(context: LabContext, name: string, options: RestoreOptions): Promise<void> {
  assertValidName(name);
  await assertSnapshotExists(context, name);
  await assertLabOwnership(context);
  await assertSnapshotLayoutMatches(context.hosts.host(getSnapshotDriver(context).on), context.lab, name);
  await assertGuestsCreated(context, 'restore a snapshot');
  const question = `Restore snapshot "${name}"? All changes since it was saved will be lost.`;
  if (!options.dryRun && !options.yes) await confirmDangerousCommand(context.session, 'lab snapshot', question);
  // Remote containers receive copies of the mounted directories at boot. `yes` only approves the restore itself.
  const copiesMounts =
    context.lab.mounts.length > 0 && getSnapshotDriver(context).boots && getMountCopyReason(context.lab) !== undefined;
  if (copiesMounts) await confirmFilesOutsideProject(context, { dryRun: options.dryRun });
  if (!options.dryRun && !context.session.heldLock) forgetLastSuite(context.journal.path);
  await restoreWithoutPrompt(context, name, options);
}

/**
 * Clears all faults and restores a snapshot without prompting. Every restore goes through this function.
 * @param start - starts the cluster if the restore reboots the guests. The default also waits for its resources.
 * @throws any error from `runChapters`
 */
export async function restoreWithoutPrompt(
  context: LabContext,
  name: string,
  options: RestoreOptions = {},
  start?: () => Promise<void>,
): Promise<void> {
  const snapshots = getSnapshotDriver(context);
  const runOptions = { command: labCommand('snapshot', 'restore', name), ...options, yes: true };
  await runChapters(context, [restoreSnapshotChapter(context.lab, snapshots, name)], runOptions);
  if (runOptions.dryRun) return;
  // A running experiment also restores its snapshot between faults, and still owes the final restore.
  if (await readOutstandingRestore(context)) await clearRestoreDue(context, name);
  if (!snapshots.boots) return;
  await (start ? start() : restartCluster(context, runOptions));
}

/**
 * Finishes any interrupted save or restore, so that the guests are safe to boot.
 * @throws any error from `runChapters`
 */
export async function finishInterruptedSnapshot(context: LabContext, options: CommonRunOptions): Promise<void> {
  const [saving, restoring] = await Promise.all([readInterruptedSave(context), readInterruptedRestore(context)]);
  if (restoring !== undefined) await restoreWithoutPrompt(context, restoring, options);
  else if (saving !== undefined) {
    const chapters = [finishSaveChapter(context.lab, getSnapshotDriver(context), saving)];
    await runChapters(context, chapters, { ...options, command: labUp });
    if (!(await hasSnapshot(context, saving)))
      emitNotice(context.session, `snapshot "${saving}" was not saved because the save was interrupted`);
  }
}

/** Returns the name of the snapshot whose save left the guests suspended, if any. */
export function readInterruptedSave(context: LabContext): Promise<string | undefined> {
  const lab = context.place.getSnapshotTarget(context.lab);
  return readIfReachable(() => readUnfinishedSave(context.hosts.host(lab.firstHost.name), lab));
}

/** Returns the name of the snapshot whose restore was interrupted, if any. */
export function readInterruptedRestore(context: LabContext): Promise<string | undefined> {
  const lab = context.place.getSnapshotTarget(context.lab);
  return readIfReachable(() => readUnfinishedRestore(context.hosts.host(lab.firstHost.name), lab));
}

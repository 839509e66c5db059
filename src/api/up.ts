import { canGainQuorum, isClusterConfigured } from '../../recipes/guests/cluster-configured.ts';
import {
  findPrerequisiteChapterIds,
  selectChaptersById,
  listStepsWithDependencies,
  buildPartialClusterChapters,
} from '../../recipes/runs/up.ts';
import { omitHealthChapter } from '../../recipes/runs/parts.ts';
import type { Lab } from '../config/lab.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { withLabContext } from '../labs/open.ts';
import { assertLabBuildable } from './preflight/build-errors.ts';
import { assertNoMissingSettings } from './preflight/missing-settings.ts';
import { confirmFilesOutsideProject } from './preflight/outside-files.ts';
import { findOutstandingRestoreError } from './preflight/outstanding-restore.ts';
import { assertEditsApplicable } from './preflight/applicable-edits.ts';
import { runChapters, type CommonRunOptions } from './run-chapters.ts';
import { emitNotice, type Session, toQuietSession } from '../labs/session.ts';
import { assertLayoutApplied } from './preflight/unapplied-edits.ts';
import { getDrivers } from '../drivers/index.ts';
import { computePlan } from '../engine/plan.ts';
import { readLabRegistry, findLabRegistryEntry } from '../labs/registry.ts';
import { invalidInput, readIfReachable, RefusedError, RunFailedError } from '../model/errors.ts';
import type { StepEvent } from '../model/event.ts';
import { type Chapter, listChapterSteps } from '../model/step.ts';
import { joinWithAnd } from '../util/text.ts';
import { finishInterruptedSnapshot } from './snapshot.ts';
import { assertGuestProgramsRunnable } from './preflight/guest-programs.ts';
import { assertPersistentMountPoints } from '../config/mounts.ts';
import type { LabContext } from '../labs/context.ts';
import { buildUpChapters } from './up-chapters.ts';
import type { Capabilities } from '../labs/place.ts';
import { advise, labUp, labUpAdopting } from '../model/hint.ts';
import { hostsChapterId } from '../model/ids.ts';

export interface ProvisionOptions extends CommonRunOptions {
  /** The IDs of the chapters to run, such as `['4']`. Default: all. */
  readonly only?: readonly string[];
  /** Guests to exclude, typically because they fail to boot. They are powered off before the cluster starts. */
  readonly without?: readonly string[];
  /** Set by a command that judges the cluster's health itself. */
  readonly skipsHealthChapter?: true;
}

/**
 * Creates the lab, or whichever parts of it are missing.
 * @throws OutstandingRestoreError after the run, since a restore may need the guests that it starts or creates
 * @throws any error from `runChapters`
 */
export async function provisionLab(
  session: Session,
  { only, without, skipsHealthChapter, ...runOptions }: ProvisionOptions = {},
): Promise<{ readonly lab: Lab; readonly capabilities: Capabilities; readonly steps: readonly StepEvent[] }> {
  if (only && without) throw invalidInput('lab up', 'the "only" and "without" options are mutually exclusive');
  const flags = (without ?? []).flatMap((name) => ['--without', name]);
  const command = labUpAdopting(session.adopt, ...flags);
  return withStartedHosts(session, runOptions, async (context, options, edits) => {
    const { lab, place } = context;
    const all = skipsHealthChapter ? omitHealthChapter(buildUpChapters(context)) : buildUpChapters(context);
    // The real run starts stopped hosts whichever chapters are selected, so its dry run shows that too.
    const ids = only && (await isOnStoppedHosts(context)) ? [hostsChapterId, ...only] : only;
    const chapters = without ? buildPartialClusterChapters(lab, all, without) : selectChaptersById(all, ids);
    const allSteps = only && [...listChapterSteps(edits), ...listStepsWithDependencies(all, chapters)];
    const unmet = only && (await findUnmetDependencies(context, all, chapters));
    if (unmet && !options.dryRun) throw invalidInput('--only', unmet.message, unmet.hint);
    if (without) await assertCanStartWithout(context, without);
    const removedNames = lab.leaving.map(({ name }) => name).join(', ');
    const reason = removedNames === '' ? '' : `lab.yaml no longer defines ${removedNames}, so `;
    const running = runChapters(context, [...edits, ...chapters], {
      ...options,
      destructionHeading: `${reason}lab up will remove the following from ${lab.name}`,
      isDestructionRequested: without !== undefined,
      command,
      allSteps,
      mayRerunSteps: !without,
      mayBeAbsent: true,
    });
    if (!unmet)
      return { lab, capabilities: place.capabilities, steps: await reportOutstandingRestore(context, running) };
    // The dry run still shows the chapters and their failures, but ends like the real run.
    await running.catch((error: unknown) => {
      if (!(error instanceof RunFailedError)) throw error;
    });
    throw invalidInput('--only', unmet.message, unmet.hint);
  });
}

/**
 * Awaits a run, which must not count as a success while the guests have the changes of an aborted experiment.
 * @throws OutstandingRestoreError
 */
async function reportOutstandingRestore<T>(context: LabContext, running: Promise<T>): Promise<T> {
  const result = await running.catch(async (error: unknown) => {
    const cause = error instanceof RunFailedError && (await findOutstandingRestoreError(context));
    if (cause) emitNotice(context.session, cause.explain());
    throw error;
  });
  const outstanding = await findOutstandingRestoreError(context);
  if (outstanding) throw outstanding;
  return result;
}

/** Whether the lab exists on stopped hosts, which a dry run cannot inspect. A real run has started them by now. */
async function isOnStoppedHosts({ lab, hosts, place }: LabContext): Promise<boolean> {
  if (!lab.ownsHosts || (await place.isAbsent())) return false;
  return !(await readIfReachable(() => hosts.host(lab.firstHost.name).stat('/')));
}

/**
 * `--without` starts guests, but configures neither them nor their cluster.
 * @throws RefusedError unless `lab up` has done so, or if the remaining nodes cannot gain quorum
 */
async function assertCanStartWithout(context: LabContext, absent: readonly string[]): Promise<void> {
  const { lab, hosts } = context;
  const on = (name: string) => hosts.host(name);
  if (await isOnStoppedHosts(context)) return;
  const action = `start the cluster without ${joinWithAnd(absent)}`;
  assertLayoutApplied(context, action);
  const nodes = lab.guests.filter(({ name, cluster }) => cluster && !absent.includes(name));
  const readers = { host: on(lab.firstHost.name), on };
  if ((await isClusterConfigured(readers, lab, nodes)) === false)
    throw new RefusedError(
      `cannot ${action}, because lab up has not yet configured the cluster with all of its nodes`,
      advise('if a guest cannot boot, remove it from lab.yaml for now; to finish building the lab, run: ', labUp),
    );
  if (!(await canGainQuorum(readers, lab, nodes)))
    throw new RefusedError(
      `cannot ${action}, because ${joinWithAnd(nodes.map(({ name }) => name))} alone would not have quorum`,
      advise('if a guest cannot boot, remove it from lab.yaml for now; to start all the guests, run: ', labUp),
    );
}

/** Returns a message and hint if `--only` omits an incomplete chapter that the selected ones depend on. */
async function findUnmetDependencies(context: LabContext, all: readonly Chapter[], selected: readonly Chapter[]) {
  if (await isOnStoppedHosts(context)) return undefined;
  const { hosts, journal, session } = context;
  const planned = await computePlan(listStepsWithDependencies(all, selected), { hosts, evidenceStore: journal });
  const outstanding = [...planned].filter(([, { is }]) => is === 'change' || is === 'pending');
  const prerequisiteIds = findPrerequisiteChapterIds(
    all,
    selected,
    new Map(outstanding.map(([step, { changes }]) => [step, changes])),
  );
  if (prerequisiteIds.length === 0) return undefined;
  const formatChapters = (ids: readonly string[]) => `${ids.length > 1 ? 'chapters' : 'chapter'} ${joinWithAnd(ids)}`;
  const ids = selected.map(({ id }) => id);
  return {
    message:
      `${formatChapters(ids)} ${ids.length > 1 ? 'depend' : 'depends'} on ` +
      `${formatChapters(prerequisiteIds)}, which must be completed first`,
    hint: advise(
      'to apply the dependencies, run: ',
      labUpAdopting(session.adopt, ...prerequisiteIds.flatMap((id) => ['--only', id])),
    ),
  };
}

/**
 * Opens a lab and runs `work` on it. Stopped hosts are started first, since only they know which guests exist.
 * Any interrupted snapshot save or restore is also finished before a guest can boot.
 * @param work - receives the options for its run, which request brief output if the hosts had to be started.
 *   In a dry run, it also receives the chapter that lists the edits to lab.yaml
 * @throws any error from `runChapters`, including RunFailedError if the preflight refuses an edit
 */
export function withStartedHosts<T>(
  session: Session,
  options: CommonRunOptions,
  work: (context: LabContext, options: CommonRunOptions, edits: readonly Chapter[]) => Promise<T>,
): Promise<T> {
  const openOptions = { builds: !options.dryRun, locked: !options.dryRun, yes: options.yes };
  const restoreAndWork = async (context: LabContext, workOptions: CommonRunOptions) => {
    const edits = await assertEditsApplicable(context, workOptions);
    if (!options.dryRun) await context.place.register(context);
    await finishInterruptedSnapshot(context, workOptions);
    return work(context, workOptions, options.dryRun ? edits : []);
  };
  const start = async (opened: LabContext) => {
    const context = await prepareProvisioning(opened, options);
    if (options.dryRun) return checkMachineAfterPlan(context, restoreAndWork(context, options));
    if (!context.isOff) return restoreAndWork(context, options);
    await assertEditsApplicable(context, options);
    await runChapters(context, selectChaptersById(buildUpChapters(context), [hostsChapterId]), {
      ...options,
      command: labUp,
    });
    return withLabContext(session, (started) => restoreAndWork(started, { ...options, brief: true }), openOptions);
  };
  return withLabContext(session, start, openOptions);
}

/**
 * Does the work that precedes the first step: warns, prompts, pulls the user's images and registers the lab.
 * @returns the context, updated with the image digests
 */
export async function prepareProvisioning(opened: LabContext, options: CommonRunOptions): Promise<LabContext> {
  await assertNoMissingSettings(opened);
  assertLabBuildable(opened);
  // A real run has already asked, when it opened the lab.
  if (options.dryRun) await opened.place.approveWrites(options);
  await confirmFilesOutsideProject(opened, options);
  assertGuestProgramsRunnable(opened.lab);
  assertPersistentMountPoints(opened.lab);
  for (const warning of getDrivers(opened.lab).cluster.checkSettings?.(filterLabToNodes(opened.lab)) ?? [])
    emitNotice(opened.session, warning);
  const context = await opened.place.prepare(opened, options);
  // An existing entry holds the last applied lab.yaml, so it is updated only once the preflight has passed.
  const isRegistered = findLabRegistryEntry(context.lab, readLabRegistry(context.session.env)) !== undefined;
  if (!options.dryRun && !isRegistered) await context.place.register(context);
  return context;
}

/**
 * Awaits a dry run and then checks the machine, even if the plan has failed steps. A real run makes the same checks
 * before its first change, so both refuse for the same reasons.
 * @throws LabError if the machine cannot run the plan
 */
export async function checkMachineAfterPlan<T>({ session, lab, place }: LabContext, planning: Promise<T>): Promise<T> {
  await planning.catch((error: unknown) => {
    if (!(error instanceof RunFailedError)) throw error;
  });
  await place.assertHostsCanStart(toQuietSession(session));
  await place.assertWithinLimits(lab);
  return planning;
}

import { listLabImages } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { parseInterruption } from '../engine/apply.ts';
import type { UnfinishedRun } from '../engine/journal.ts';
import type { EngineOptions } from '../engine/engine-options.ts';
import { executeDryRun, executeRun } from '../engine/scheduler.ts';
import { createLockLostError } from '../hosts/lock.ts';
import { getLabFilePath } from '../labs/find-lab.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import { invalidInput, InvalidInputError, NotReadyError, RunFailedError } from '../model/errors.ts';
import type { DryRunFacts, EngineEvent, Progress, StepEvent } from '../model/event.ts';
import type { Lock } from '../model/host.ts';
import { type Chapter, type Step, listChapterSteps } from '../model/step.ts';
import { groupStepFailures } from '../model/failures.ts';
import { createStallOptions, addRootCauseToEvidence, explainStepFailure } from './diagnosis/diagnose-run.ts';
import { findBlockingHolder } from '../labs/lab-lock.ts';
import { assertLabExists } from '../labs/lab-not-found.ts';
import { confirmDestructiveChanges, confirmOverwriteEdits } from '../labs/confirm.ts';
import { assertNotInterrupted, emitSessionEvent, emitNotice, formatSessionHint } from '../labs/session.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labCommand, type Advice, formatHint } from '../model/hint.ts';

/** User options that apply to every run. */
export interface CommonRunOptions {
  /** Whether to plan the changes without applying them. */
  readonly dryRun?: boolean;
  /** Approves all of this call's confirmation prompts in advance. */
  readonly yes?: boolean;
  /** Whether to report only steps that change something (see `RunStartedEvent`). */
  readonly brief?: boolean;
}

interface ChapterRunOptions extends CommonRunOptions {
  /** The command that resumes the run. */
  readonly command: Advice;
  /** The heading for the list of destructive changes that the user is asked to approve. */
  readonly destructionHeading?: string;
  /**
   * Skips that prompt because the user explicitly requested the destructive change, such as powering off a guest.
   */
  readonly isDestructionRequested?: boolean;
  /** Set if the run deletes the lab, in which case the lock files are deleted too. */
  readonly deletesLab?: boolean;
  /** Set if the lab need not exist because the run creates or removes it. */
  readonly mayBeAbsent?: boolean;
  /** Whether to rerun verification steps that have already passed. */
  readonly rerunVerifications?: boolean;
  /** For a dry run with `--only` (`EngineOptions.allSteps`). */
  readonly allSteps?: readonly Step[];
  /** Whether a stalled wait reapplies earlier steps. Set this only if no step in the run undoes another. */
  readonly mayRerunSteps?: boolean;
}

function createRunFailedError(ended: readonly StepEvent[], chapters: readonly Chapter[]): RunFailedError {
  const failed = ended.filter(({ verdict }) => verdict === 'failed');
  const failures = groupStepFailures(failed);
  const lines = failures.flatMap(({ steps, failure, isConflictList }) =>
    isConflictList ? [failure.message] : steps.map(({ title, id }) => `${title} (${id}): ${failure.message}`),
  );
  const error = new RunFailedError(lines.join('\n'), failures[0]?.failure.hint);
  error.failedStepIds = failed.map(({ id }) => id);
  error.reason = failures.map(({ failure }) => failure.message).join('; ');
  error.detail = failures.flatMap(({ failure }) => failure.detail ?? []);
  const hasChanged = ended.some(({ verdict }) => verdict === 'change');
  error.isRefusal = !hasChanged && failed.every(({ failure }) => failure?.permanent && !failure.detail);
  if (!hasChanged && failed.every(({ failure }) => failure?.name === InvalidInputError.name)) error.exitCode = 2;
  error.needsRestart = failed.some(({ failure }) => failure?.needsRestart);
  error.isResourceFailure = listChapterSteps(chapters).some(
    (step) => step.isResourceFailure && failed.some(({ id }) => id === step.id),
  );
  return error;
}

function collectDryRunFacts({ lab, place, journal }: LabContext): DryRunFacts {
  const guestDisks = lab.guests.flatMap(({ disk, image, disks }) => [{ ...image, path: disk }, ...disks]);
  const files = lab.guestCapabilities.hasDisks ? [...listLabImages(lab), ...lab.disks, ...guestDisks] : [];
  return {
    sizes: new Map(files.map(({ path, bytes = 0 }) => [path, bytes])),
    guests: [...lab.guests, ...lab.leaving.map((guest) => ({ ...guest, memoryMiB: 0 }))],
    disks: lab.disks,
    directory: getHostPaths(lab).state,
    ...place.dryRunFacts,
    stoppedAt: journal.findLastRun()?.ids ?? [],
  };
}

/**
 * Runs chapters while holding the lab lock, or only plans them in a dry run.
 * @returns the steps in order of completion
 * @throws RunFailedError, LockHeldError, DeclinedError, InterruptedError or InvalidInputError
 */
export async function runChapters(context: LabContext, chapters: readonly Chapter[], run: ChapterRunOptions) {
  const { session, journal, unreachableHosts } = context;
  const { dryRun: isDryRun = false, brief: isBrief = false } = run;
  assertNotInterrupted(session);
  if (!run.mayBeAbsent) await assertLabExists(context);
  await assertLabOwnership(context);
  // With an unreachable host, some guests and addresses are unknown, so only planning and destroying are safe. A
  // powered-off host (NotReadyError) is fine because it runs no guests.
  if (!isDryRun && !run.deletesLab) {
    for (const error of unreachableHosts.values()) {
      if (!(error instanceof NotReadyError)) throw error;
    }
  }
  const events: RunProgress = { ended: [], running: new Map() };
  const options = await buildEngineOptions(context, chapters, run, events);
  const lock = isDryRun ? undefined : await context.takeLock();
  let isLabDeleted = false;
  try {
    await session.onEvent?.({
      event: 'run-began',
      resume: run.command,
      dryRun: isDryRun ? collectDryRunFacts(context) : undefined,
      isBrief,
    });
    if (!isDryRun) await journal.begin(formatSessionHint(session, run.command));
    const runEngine = isDryRun ? executeDryRun : executeRun;
    const running = runEngine({ ...options, signal: createStopSignal(context, lock) });
    await running.finally(session.onWait?.(() => getProgress(events)));
    if (events.ended.some(({ verdict }) => verdict === 'failed')) throw createRunFailedError(events.ended, chapters);
    isLabDeleted = run.deletesLab === true;
    return events.ended as readonly StepEvent[];
  } finally {
    await session.onEvent?.({ event: 'run-ended' });
    await lock?.release(isLabDeleted);
  }
}

/** A run's finished and running steps. */
interface RunProgress {
  readonly ended: StepEvent[];
  /** Each running step's title and latest progress message, keyed by step ID. */
  readonly running: Map<string, Progress & { readonly title: string }>;
}

function recordEvent({ ended, running }: RunProgress, event: EngineEvent): void {
  if (event.event === 'started')
    running.set(event.id, { title: event.title, message: '', startedAt: performance.now() });
  if (event.event === 'progress')
    Object.assign(running.get(event.id) ?? {}, { message: event.message, timeoutMs: event.timeoutMs });
  if (event.event !== 'step') return;
  running.delete(event.id);
  ended.push(event);
}

/** Returns the progress of the step that has been running longest. */
function getProgress({ running }: RunProgress): Progress {
  const [oldest] = running.values();
  if (!oldest) return { message: 'planning the changes' };
  return { ...oldest, message: [oldest.title, oldest.message].filter(Boolean).join(': ') };
}

async function buildEngineOptions(
  context: LabContext,
  chapters: readonly Chapter[],
  run: ChapterRunOptions,
  events: RunProgress,
) {
  const { session, lab, hosts, journal, place } = context;
  const command = formatHint(run.command);
  const { yes = false, destructionHeading: heading = `${command} will destroy` } = run;
  return {
    lab: lab.name,
    where: formatLabLocation(lab),
    chapters,
    allSteps: run.allSteps,
    hosts,
    journal,
    evidenceStore: run.rerunVerifications ? { evidence: () => Promise.resolve(undefined) } : journal,
    emit(event) {
      recordEvent(events, event);
      emitSessionEvent(session, event);
    },
    notify: (message) => emitNotice(session, message),
    simulateHost: run.dryRun ? await place.simulateNewHosts(lab) : undefined,
    timeoutScale: context.timeoutScale,
    pause: context.pause,
    // For lab's test suite: LAB_INTERRUPT=HOW:N makes a run's Nth change fail.
    interruption: parseInterruption(process.env.LAB_INTERRUPT),
    broken: session.broken,
    stalls: createStallOptions(context, run.mayRerunSteps ?? false),
    yes,
    approveDestructive:
      yes || run.isDestructionRequested
        ? undefined
        : (destructiveChanges) => confirmDestructiveChanges(session, command, heading, destructiveChanges),
    explain: async (verification, evidence) =>
      verification.purpose === 'fencing-test' ? addRootCauseToEvidence(context, evidence) : evidence,
    explainFailure: (step) => explainStepFailure(context, step),
    approveOverwrite: (edited) => confirmOverwriteEdits(session, edited, yes),
  } satisfies EngineOptions;
}

/** Returns a signal that stops new steps from starting when the user interrupts the run or the lock is lost. */
function createStopSignal({ session }: LabContext, lock: Lock | undefined): AbortSignal {
  const lost = new AbortController();
  lock?.onLost(() => {
    emitNotice(session, 'lost the connection that was holding the lab lock');
    lost.abort(createLockLostError());
  });
  return session.signal ? AbortSignal.any([session.signal, lost.signal]) : lost.signal;
}

/** @throws InvalidInputError if someone else created the lab and `--adopt` does not list it */
export async function assertLabOwnership({ session, lab, hosts, creatorFile }: LabContext): Promise<void> {
  const other = session.adopt?.includes(lab.name) ? undefined : await creatorFile.readOtherCreator(hosts);
  if (other === undefined) return;
  // Labs that share a host must differ in more than their names (steps/claims.ts).
  const separate = lab.ownsHosts
    ? advise('to create a separate lab, run: ', labCommand('up', '--name', 'NEW'))
    : advise(
        'a separate lab on this host needs its own guest names, addresses and files; ' +
          'to see the lines to put in lab.yaml, run: ',
        labCommand('up', '--dry-run', '--name', 'NEW'),
      );
  throw invalidInput(
    getLabFilePath(session.chosen),
    `the lab ${lab.name} on ${formatLabLocation(lab)} was created by ${other}`,
    advise(separate, '; to take over this one, run: ', labCommand('up', '--adopt', lab.name)),
  );
}

/** A run that currently holds the lab lock. */
export interface ActiveRun extends Partial<UnfinishedRun> {
  /** The text in the lock file: `root@ayanami, pid 4711, since 2026-12-20T19:13:49.664Z`. */
  readonly who: string;
}

/** Returns the run that holds the lab lock, if any. An experiment does not count for its own clients and tests. */
export async function readActiveRun(context: LabContext): Promise<ActiveRun | undefined> {
  const holder = await findBlockingHolder(context);
  if (!holder) return undefined;
  const { who, admits } = holder;
  // An experiment names itself, whereas the journal would name one of its runs.
  if (admits.length > 0) return { who };
  const lastRun = await context.journal.findUnfinishedRun();
  // The journal is local, so its last entry is from an older run if the lock holder is on another machine or is
  // still planning.
  const isHolder = lastRun !== undefined && lastRun.at > (who.split('since ')[1] ?? '');
  return isHolder ? { who, ...lastRun } : { who };
}

/** Describes an active run: `lab up has been running since 19:13 and is now at step STEP_ID`. */
export function describeActiveRun({ who, command, at, ids = [] }: ActiveRun): string {
  if (command === undefined || at === undefined) return `another run is in progress: ${who}`;
  const since = new Date(at).toTimeString().slice(0, 5);
  return `${command} has been running since ${since}${ids.length > 0 ? ` and is now at step ${ids.join(', ')}` : ''}`;
}

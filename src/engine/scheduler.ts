import { findManualEditOverwrites, describeDestructiveChanges } from '../model/change.ts';
import {
  CommandLostError,
  UnmanagedObjectError,
  getErrorMessage,
  InterruptedError,
  LabError,
  RestartRequiredError,
  NotReadyError,
  OwnedByOtherLabError,
  RefusedError,
  UnusableFileError,
} from '../model/errors.ts';
import type { Failure, StepInfo, SummaryEvent } from '../model/event.ts';
import { type Step, listChapterSteps } from '../model/step.ts';
import { type Plan, computePlan } from './plan.ts';
import { addDryRunPreview } from './preview.ts';
import { createHostReadinessGate, mapHostsToProviderSteps } from './readers.ts';
import type { EngineOptions } from './engine-options.ts';
import { type RunState, createManualEditError, type StepResult, executeStep } from './execute-step.ts';
import { createDependencyRerunner } from './rerun.ts';
import { joinOptionalHints } from '../model/hint.ts';

/**
 * The concurrency limit. With LAB_INTERRUPT=MODE:N (see apply.ts), steps run sequentially instead, so that N always
 * refers to the same change.
 */
const maxConcurrentSteps = 8;

/** Reports what `executeRun` would do, without changing anything. */
export async function executeDryRun(options: EngineOptions): Promise<SummaryEvent> {
  const selected = listChapterSteps(options.chapters);
  const steps = options.allSteps ?? selected;
  const planned = await computePlan(steps, options);
  const gate = createHostReadinessGate(mapHostsToProviderSteps(steps), (step) => planned.get(step)?.is === 'met');
  const report = startReport(options, true);
  for (const [step, initial] of planned) {
    if (!selected.includes(step)) continue;
    const assessment = await addDryRunPreview(step, initial, options.hosts, gate);
    const waitsFor = assessment.is === 'pending' ? assessment.waitsFor : undefined;
    const failure = assessment.is === 'failed' ? toFailure(assessment.error) : undefined;
    report.finished(step, { verdict: assessment.is, changes: assessment.changes, waitsFor, failure });
  }
  return report.summary();
}

/** Runs the steps in dependency order. After a failure, running steps finish but no new ones start. */
export async function executeRun(options: EngineOptions): Promise<SummaryEvent> {
  const { journal, signal, interruption } = options;
  const steps = listChapterSteps(options.chapters);
  const planned = await computePlan(steps, options);
  // src/api/run-chapters.ts has already opened the run in the journal, so close it if this throws.
  const blocked = await findBlockedSteps(planned, options).catch(async (error: unknown) => {
    await journal.add({ is: 'ended' });
    throw error;
  });
  const report = startReport(options, false);
  for (const [step, error] of blocked) report.finished(step, { verdict: 'failed', failure: toFailure(error) });
  const { isReady, runStep } = createStepRunner(planned, options, report);
  const waiting = new Set(steps.filter((step) => !blocked.has(step)));
  const running = new Map<Promise<void>, Step>();
  while (waiting.size > 0 || running.size > 0) {
    for (const step of waiting) {
      if (report.hasFailure() || signal?.aborted) break;
      if (!isReady(step)) continue;
      const others = [...running.values()];
      // Steps that wait for each other must all start, even if that exceeds the concurrency limit.
      if (others.length >= maxConcurrentSteps && !others.some((other) => mustRunTogether(step, other))) continue;
      if (interruption && !others.every((other) => mustRunTogether(step, other))) continue;
      waiting.delete(step);
      const done: Promise<void> = runStep(step).finally(() => running.delete(done));
      running.set(done, step);
    }
    if (running.size === 0) break;
    await Promise.race(running.keys());
  }
  for (const step of waiting) report.finished(step, { verdict: 'pending' });
  await journal.add({ is: 'ended', isIncomplete: report.hasFailure() || signal?.aborted });
  const summary = report.summary();
  if (signal?.aborted) throw signal.reason instanceof LabError ? signal.reason : new InterruptedError('interrupted');
  return summary;
}

/**
 * Returns the steps that block the run before it changes anything, with their errors: refusals that no earlier step
 * can resolve, and manually edited files that must be kept. Prompts for destructive changes and overwrites.
 * @throws if the user declines the destructive changes
 */
async function findBlockedSteps(
  planned: Plan,
  { approveDestructive, approveOverwrite }: EngineOptions,
): Promise<ReadonlyMap<Step, unknown>> {
  const mayResolveRefusal = (step: Step) => planned.get(step)?.is !== 'met' && step.purpose !== 'bookkeeping';
  const isFinal = ({ after }: Step, error: unknown) =>
    error instanceof UnmanagedObjectError ||
    error instanceof UnusableFileError ||
    (error instanceof RefusedError && !after.some(mayResolveRefusal));
  const finalErrors = [...planned].flatMap(([step, assessment]) =>
    assessment.is === 'failed' && isFinal(step, assessment.error) ? [[step, assessment.error] as const] : [],
  );
  // If there are conflicts with another lab, report only those, since they cause the other errors.
  const conflicts = finalErrors.filter(([, error]) => error instanceof OwnedByOtherLabError);
  if (finalErrors.length > 0) return new Map(conflicts.length > 0 ? conflicts : finalErrors);
  const destructiveChanges = [...planned.values()].flatMap(({ changes }) => describeDestructiveChanges(changes));
  if (destructiveChanges.length > 0) await approveDestructive?.(destructiveChanges);
  const edited = [...planned].flatMap(([step, assessment]) =>
    assessment.is === 'change'
      ? findManualEditOverwrites(assessment.changes).map((change) => [step, change] as const)
      : [],
  );
  if (edited.length === 0 || (await approveOverwrite?.(edited.map(([, change]) => change)))) return new Map();
  return new Map(edited.map(([step, change]) => [step, createManualEditError(change.manualEdit)]));
}

/** Creates a runner that executes individual steps of a plan and tracks which have finished. */
function createStepRunner(planned: Plan, options: EngineOptions, report: ReturnType<typeof startReport>) {
  const { hosts, evidenceStore, signal } = options;
  const finished = new Map<Step, StepResult['verdict']>();
  const providers = mapHostsToProviderSteps(listChapterSteps(options.chapters));
  const gate = createHostReadinessGate(providers, (step) => finished.has(step) || planned.get(step)?.is === 'met');
  const readContext = { hosts, evidenceStore, gate };
  const baseRun: RunState = { ...options, readContext, providers, changeCount: 0, startedChanges: new Set() };
  const run = {
    ...baseRun,
    rerunDependencies: options.stalls?.mayRerunSteps ? createDependencyRerunner(baseRun, planned) : undefined,
  };
  /** Set once a step with `invalidatesPlan` has made changes. All later steps are then reassessed. */
  let isPlanStale = false;

  const dependencyCache = new Map<Step, readonly Step[]>();
  /** Returns a step's dependencies. Any that `--only` excludes are replaced by their own dependencies. */
  function getDependencies(step: Step): readonly Step[] {
    const found = dependencyCache.get(step) ?? [
      ...new Set(
        step.after.flatMap((dependency) => (planned.has(dependency) ? dependency : getDependencies(dependency))),
      ),
    ];
    dependencyCache.set(step, found);
    return found;
  }

  /** Runs a step and reports its result. Never rejects. */
  async function runStep(step: Step): Promise<void> {
    const startedAt = performance.now();
    const reportResult = (result: StepResult) =>
      report.finished(step, { ...result, ms: Math.round(performance.now() - startedAt) });
    report.started(step);
    const assessment = planned.get(step);
    // The step must be reassessed if one of its dependencies made changes.
    const isUntouched = !isPlanStale && step.after.every((dependency) => finished.get(dependency) !== 'change');
    const plannedChanges = assessment?.is === 'change' ? assessment.changes : [];
    try {
      const result: StepResult =
        assessment?.is === 'met' && isUntouched
          ? { verdict: 'met', changes: assessment.changes }
          : await executeStep(run, step, plannedChanges);
      finished.set(step, result.verdict);
      if (result.verdict === 'change' && 'plan' in step && step.invalidatesPlan) isPlanStale = true;
      reportResult(result);
    } catch (error) {
      // An error caused by Ctrl-C does not count as a step failure, unless its command may still be running.
      const isInterrupted = signal?.aborted && !(error instanceof CommandLostError);
      reportResult(
        isInterrupted
          ? { verdict: 'pending' }
          : { verdict: 'failed', failure: await toStepFailure(options, step, error) },
      );
    }
  }

  return {
    isReady: (step: Step) => !getDependencies(step).findLast((dependency) => !finished.has(dependency)),
    runStep,
  };
}

/** Emits the run's outline and returns functions that emit its remaining events. */
function startReport({ lab, where, chapters, emit }: EngineOptions, dryRun: boolean) {
  const chapterIdByStep = new Map(chapters.flatMap(({ id, steps }) => steps.map((step) => [step, id] as const)));
  const getStepInfo = (step: Step): StepInfo => {
    return { id: step.id, chapter: chapterIdByStep.get(step) ?? '', title: step.title, host: step.on };
  };
  const toOutlinedStep = (step: Step) => ({ ...getStepInfo(step), after: step.after.map(({ id }) => id) });
  const outline = chapters.map(({ id, title, steps }) => ({ id, title, steps: steps.map(toOutlinedStep) }));
  emit({ event: 'outline', lab, where, dryRun, chapters: outline });
  const counts = { met: 0, change: 0, pending: 0, failed: 0 };
  return {
    hasFailure: () => counts.failed > 0,
    started: (step: Step) => emit({ event: 'started', ...getStepInfo(step) }),
    finished(step: Step, result: StepResult) {
      counts[result.verdict]++;
      emit({ event: 'step', ...getStepInfo(step), changes: [], ms: 0, ...result });
    },
    summary() {
      const { met, change, pending, failed } = counts;
      const summary: SummaryEvent = { event: 'summary', met, changed: change, later: pending, failed };
      emit(summary);
      return summary;
    },
  };
}

/** Whether two steps wait for each other and must therefore run concurrently. */
const mustRunTogether = (a: Step, b: Step) =>
  'plan' in a && 'plan' in b && a.together !== undefined && a.together === b.together;

async function toStepFailure({ explainFailure, signal }: EngineOptions, step: Step, error: unknown): Promise<Failure> {
  const failure = toFailure(error);
  const hint = signal?.aborted
    ? undefined
    : await explainFailure?.(step).catch(
        (reason: unknown) => `could not diagnose the failure: ${getErrorMessage(reason)}`,
      );
  return { ...failure, hint: joinOptionalHints([failure.hint, hint], '\n') };
}

function toFailure(error: unknown): Failure {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { detail } = error as { detail?: readonly string[] };
  const hint = error instanceof LabError ? error.advice : undefined;
  // Anything other than a LabError is a bug, so include the stack trace.
  const stackLines = error instanceof LabError ? undefined : error.stack?.split('\n').slice(1, 6);
  const permanent =
    hint !== undefined && (error instanceof RefusedError || error instanceof NotReadyError) ? true : undefined;
  const adoptable = error instanceof UnmanagedObjectError ? error.adoptable : undefined;
  const needsRestart = error instanceof RestartRequiredError || undefined;
  const { name, message } = error;
  return { name, message, hint, detail: detail ?? stackLines, permanent, needsRestart, adoptable };
}

import {
  type BasicChange,
  findManualEditOverwrites,
  type ManuallyEditedFile,
  describeDestructiveChanges,
  describeChange,
} from '../model/change.ts';
import {
  CommandFailedError,
  CommandTimeoutError,
  StepTimeoutError,
  InterruptedError,
  LabError,
  getErrorMessage,
  NotReadyError,
  UnreachableError,
} from '../model/errors.ts';
import type { StepEvent } from '../model/event.ts';
import type { Evidence, Step, Task, Verification } from '../model/step.ts';
import { applyChange } from './apply.ts';
import { expandChanges } from './expand.ts';
import { assessStep } from './plan.ts';
import { withAbortableHosts, createStepReaders, withReadRetries } from './readers.ts';
import type { EngineOptions } from './engine-options.ts';
import {
  collectStepDiagnostics,
  type ProgressCallback,
  awaitHostRecovery,
  pollUntilUpToDate,
  type WaitContext,
} from './waits.ts';

const maxAttempts = 3;

/** The outcome of executing a step. */
export type StepResult = Pick<StepEvent, 'verdict'> & Partial<StepEvent>;

/** The options and mutable state of a run in progress. */
export interface RunState extends EngineOptions, WaitContext {
  /** The number of changes attempted so far, for LAB_INTERRUPT. */
  changeCount: number;
}

/**
 * Executes a step. If a guest becomes unreachable and then recovers, the step is retried once.
 * @param planned - the changes shown to the user. Any other destructive change or overwrite needs fresh approval.
 * @throws LabError if the step fails
 */
export async function executeStep(
  run: RunState,
  step: Step,
  planned: readonly BasicChange[],
  reportProgress: ProgressCallback = (message, timeoutMs) =>
    run.emit({ event: 'progress', id: step.id, message, timeoutMs }),
): Promise<StepResult> {
  try {
    return await attemptStep(run, step, planned, reportProgress);
  } catch (error) {
    if (
      run.signal?.aborted ||
      !isConnectionLost(error) ||
      !(await awaitHostRecovery(run, error.host, step, reportProgress))
    )
      throw error;
    return attemptStep(run, step, planned, reportProgress);
  }
}

/** ssh exits with 255 if the connection drops during a command. */
const isConnectionLost = (error: unknown): error is UnreachableError | CommandFailedError =>
  error instanceof UnreachableError || (error instanceof CommandFailedError && error.code === 255);

async function attemptStep(
  run: RunState,
  step: Step,
  planned: readonly BasicChange[],
  reportProgress: ProgressCallback,
): Promise<StepResult> {
  const assessment = await assessStep(step, run.readContext);
  if (assessment.is === 'met') return { verdict: 'met', changes: assessment.changes };
  if (assessment.is === 'failed') throw assessment.error;
  if (assessment.is === 'later')
    throw new NotReadyError(assessment.waitsFor, `an earlier step has not run: ${assessment.message}`, assessment.hint);
  let { changes } = assessment;
  await run.journal.add({ is: 'started', id: step.id });
  const evidence = 'run' in step ? await runVerification(run, step, reportProgress) : undefined;
  if ('plan' in step) {
    await assertApproved(run, step, changes, planned);
    changes = await applyWithFallback(run, step, changes, reportProgress).catch(async (error: unknown) => {
      await attachDiagnostics(run, step, error);
      await cleanUp(run, step, error, reportProgress);
      throw error;
    });
  }
  await run.journal.add({ is: 'done', id: step.id });
  return { verdict: 'change', changes, evidence };
}

/** Attaches a step's diagnostics to its error, unless the error already has some or the host is unreachable. */
async function attachDiagnostics({ signal, readContext }: RunState, step: Step<Task>, error: unknown): Promise<void> {
  if (signal?.aborted || !(error instanceof LabError) || 'detail' in error || isConnectionLost(error)) return;
  Object.assign(error, { detail: await collectStepDiagnostics(step.waitPolicy, createStepReaders(step, readContext)) });
}

/** Removes a failed step's partial work. A cleanup failure is appended to the message of `error`. */
async function cleanUp(
  { hosts, signal }: RunState,
  step: Step<Task>,
  error: unknown,
  reportProgress: ProgressCallback,
): Promise<void> {
  // If the lock was lost, the files may now belong to another run.
  const isLockLost = signal?.reason instanceof LabError && !(signal.reason instanceof InterruptedError);
  if (isLockLost || error instanceof UnreachableError) return;
  try {
    for (const change of expandChanges(step.cleanUp ?? []))
      await applyChange(change, hosts.host(('on' in change && change.on) || step.on), reportProgress);
  } catch (cleanupError) {
    if (error instanceof Error) error.message += `\ncleanup also failed: ${getErrorMessage(cleanupError)}`;
  }
}

/** Applies the changes, falling back to `lastResort` if they fail. Returns all the changes that were applied. */
async function applyWithFallback(
  run: RunState,
  step: Step<Task>,
  changes: readonly BasicChange[],
  reportProgress: ProgressCallback,
) {
  try {
    return await applyAndWait(run, step, changes, reportProgress);
  } catch (error) {
    const lastResort = step.waitPolicy?.lastResort;
    const hadNoEffect = error instanceof StepTimeoutError || error instanceof CommandFailedError;
    if (!lastResort || !hadNoEffect || run.signal?.aborted) throw error;
    reportProgress(error.message);
    await applyAndWait(run, step, [lastResort], reportProgress);
    return [...changes, lastResort];
  }
}

/** Returns `changes`, plus any command from a later pass that has a notice for the user. */
async function applyAndWait(
  run: RunState,
  step: Step<Task>,
  changes: readonly BasicChange[],
  reportProgress: ProgressCallback,
) {
  const timeoutScale = await run.timeoutScale();
  const applyAll = async (pending: readonly BasicChange[]) => {
    for (const change of pending) {
      run.signal?.throwIfAborted();
      await applyWithRetries(run, step, change, { isOnlyChange: pending.length === 1, timeoutScale }, reportProgress);
    }
  };
  await applyAll(changes);
  // The step has started or stopped these hosts, so existing connections are stale.
  for (const host of [step.provides ?? []].flat()) await run.hosts.forget(host);
  if (step.once) return changes;
  const reported = [...changes];
  await pollUntilUpToDate(run, step, reportProgress, async (pending) => {
    await assertApproved(run, step, pending, changes);
    await applyAll(pending);
    reported.push(...pending.filter((change) => change.is === 'command' && change.notice !== undefined));
  });
  return reported;
}

/**
 * Applies one of a step's changes. A failed command may still have taken effect, for example if its daemon crashed
 * afterwards, so the step is reassessed and the command is only retried if it is still needed.
 * Retries are limited to steps with a single change and a wait policy.
 */
async function applyWithRetries(
  run: RunState,
  step: Step<Task>,
  change: BasicChange,
  { isOnlyChange, timeoutScale }: { readonly isOnlyChange: boolean; readonly timeoutScale: number },
  reportProgress: ProgressCallback,
): Promise<void> {
  const { hosts, interruption, signal } = run;
  const on = ('on' in change && change.on) || step.on;
  for (let attempt = 1; ; attempt++) {
    if (change.is !== 'wait') run.changeCount++;
    const dueInterruption = interruption?.at === run.changeCount ? interruption : undefined;
    try {
      await applyChange(change, withReadRetries(hosts.host(on)), reportProgress, timeoutScale, dueInterruption);
      return;
    } catch (error) {
      if (signal?.aborted || !(error instanceof CommandFailedError) || !step.waitPolicy) throw error;
      Object.assign(error, { hint: [error.hint, step.waitPolicy.hint].filter(Boolean).join('\n') || undefined });
      if (!isOnlyChange) throw error;
      reportProgress(`${error.message.replace(/\n.*/s, '')}; checking whether the command took effect anyway`);
      const assessment = await assessStep(step, run.readContext);
      if (assessment.is === 'failed') throw assessment.error instanceof UnreachableError ? assessment.error : error;
      // A hung command may already have used up the step's time, in which case neither a retry nor a wait follows.
      const isOutOfTime = error instanceof CommandTimeoutError && error.timeoutMs >= step.waitPolicy.timeoutMs;
      if (isOutOfTime && assessment.is !== 'met') throw error;
      const isStillNeeded =
        assessment.is === 'change' &&
        assessment.changes.some((pending) => describeChange(pending) === describeChange(change));
      if (!isStillNeeded) return;
      if (attempt === maxAttempts) throw error;
    }
  }
}

async function runVerification(
  run: RunState,
  verification: Step<Verification>,
  reportProgress: ProgressCallback,
): Promise<Evidence> {
  const readers = createStepReaders(verification, run.readContext);
  const basis = await verification.basis(readers);
  const { hosts, broken, explain, journal } = run;
  const host = withAbortableHosts((name) => hosts.host(name), broken);
  let evidence = await verification.run(host, readers);
  if (!evidence.passed && explain) {
    reportProgress('diagnosing the failure');
    evidence = await explain(verification, evidence);
  }
  await journal.add({ is: 'evidence', id: verification.id, basis, evidence });
  if (evidence.passed) return evidence;
  const { layer, hint, transcript } = evidence;
  const error = new LabError(`${layer ? `layer "${layer}": ` : ''}${evidence.message}`, hint);
  throw Object.assign(error, { detail: transcript.slice(-20) });
}

/** @throws LabError if a destructive change or an overwrite of manual edits has not been approved */
async function assertApproved(
  run: RunState,
  step: Step<Task>,
  changes: readonly BasicChange[],
  planned: readonly BasicChange[],
) {
  // A backup's name includes the edited file's digest, so any edit made since planning needs fresh approval.
  const approvedBackups = findManualEditOverwrites(planned).map((change) => change.manualEdit.backup);
  for (const change of findManualEditOverwrites(changes))
    if (!approvedBackups.includes(change.manualEdit.backup) && !(await run.approveOverwrite?.([change])))
      throw createManualEditError(change.manualEdit);
  const unapproved = describeDestructiveChanges(changes).find(
    (target) => !describeDestructiveChanges(planned).includes(target),
  );
  if (unapproved === undefined || run.yes) return;
  throw new LabError(
    `step "${step.title}" would destroy ${unapproved}, but this change was not in the plan`,
    'to approve the change, rerun the command with --yes',
  );
}

/** Creates the error for a manually edited file that the user has not agreed to overwrite. */
export function createManualEditError({ file, backup }: ManuallyEditedFile): LabError {
  return new LabError(
    `${file} has been modified since lab last wrote it`,
    'to keep your changes, move them to lab.yaml; ' +
      `to overwrite the file and keep a backup at ${backup}, run: lab up --yes`,
  );
}

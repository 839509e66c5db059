import {
  type BasicChange,
  findManualEditOverwrites,
  type ManuallyEditedFile,
  describeDestructiveChanges,
  describeChange,
  getChangeFingerprint,
  isUserCommand,
} from '../model/change.ts';
import {
  CommandFailedError,
  CommandLostError,
  InterruptedError,
  LabError,
  getErrorMessage,
  NotReadyError,
  truncateCommand,
  UnreachableError,
} from '../model/errors.ts';
import type { StepEvent } from '../model/event.ts';
import type { Evidence, Step, Task, Verification } from '../model/step.ts';
import { withAbortableHosts } from '../util/abortable-hosts.ts';
import { applyChange } from './apply.ts';
import { expandChanges } from './expand.ts';
import { assessStep, type StepAssessment } from './plan.ts';
import { createStepReaders } from './readers.ts';
import { decideRetry } from './retry-policy.ts';
import type { EngineOptions } from './engine-options.ts';
import {
  collectStepDiagnostics,
  readWaitHint,
  type ProgressCallback,
  awaitHostRecovery,
  pollUntilUpToDate,
  type WaitContext,
} from './waits.ts';
import { advise, labCommand, labUp, joinOptionalHints, type Hint } from '../model/hint.ts';

/** How long to allow for logging in again and stopping a command whose connection was lost. */
const stopTimeoutMs = 90_000;

/** The outcome of executing a step. */
export type StepResult = Pick<StepEvent, 'verdict'> & Partial<StepEvent>;

/** The options and mutable state of a run in progress. */
export interface RunState extends EngineOptions, WaitContext {
  /** The number of changes attempted so far, for LAB_INTERRUPT. */
  changeCount: number;
  /** The keys of the commands and actions started so far (`getChangeKey`). */
  readonly startedChanges: Set<string>;
}

/** A step that is being executed. */
interface Execution {
  readonly run: RunState;
  readonly step: Step;
  readonly reportProgress: ProgressCallback;
  /** The changes that the user has seen. Any other destructive change or overwrite needs fresh approval. */
  readonly approved: BasicChange[];
  /** The changes to report as the step's result. */
  readonly applied: BasicChange[];
  /** The changes applied most recently. */
  latest: readonly BasicChange[];
  /** The last error from one of the step's own changes, as opposed to its reads or a rerun of an earlier step. */
  changeError?: unknown;
}

/**
 * Executes a step, retrying as retry-policy.ts decides.
 * @param planned - the changes shown to the user
 * @throws LabError if the step fails
 */
export async function executeStep(
  run: RunState,
  step: Step,
  planned: readonly BasicChange[],
  reportProgress: ProgressCallback = (message, timeoutMs) =>
    run.emit({ event: 'progress', id: step.id, message, timeoutMs }),
): Promise<StepResult> {
  let assessment = await assessStep(step, run.readContext);
  if (assessment.is === 'met') return { verdict: 'met', changes: assessment.changes };
  if (assessment.is === 'pending')
    throw new NotReadyError(assessment.waitsFor, `an earlier step has not run: ${assessment.message}`, assessment.hint);
  const execution: Execution = { run, step, reportProgress, approved: [...planned], applied: [], latest: [] };
  let reason: string | undefined;
  for (let number = 1; ; number++) {
    try {
      return await attemptStep(execution, assessment, reason);
    } catch (error) {
      ({ assessment, reason } = await prepareRetry(execution, error, number));
    }
  }
}

async function attemptStep(execution: Execution, assessment: StepAssessment, reason?: string): Promise<StepResult> {
  const { run, step, reportProgress, applied } = execution;
  if (assessment.is === 'failed') throw assessment.error;
  await run.journal.add({ is: 'started', id: step.id });
  const changes = getPendingChanges(assessment);
  const [first] = changes;
  if (first?.is === 'act' && first.isBarrier) {
    await applyChanges(execution, [first]);
    return attemptStep(execution, await assessStep(step, run.readContext), reason);
  }
  if (applied.length === 0) applied.push(...changes);
  let evidence: Evidence | undefined;
  if ('run' in step) {
    if (reason !== undefined) run.notify?.(`running step "${step.title}" again: ${reason}`);
    evidence = await runVerification(run, step, reportProgress);
  } else {
    await applyChanges(execution, changes, reason);
    // The step has started or stopped these hosts, so existing connections are stale.
    for (const host of [step.provides ?? []].flat()) await run.hosts.forget(host);
    if (!step.once) await pollUntilUpToDate(run, step, reportProgress, (pending) => applyChanges(execution, pending));
  }
  await run.journal.add({ is: 'done', id: step.id });
  return { verdict: evidence || applied.length > 0 ? 'change' : 'met', changes: applied, evidence };
}

const getPendingChanges = ({ is, changes }: StepAssessment) => (is === 'change' ? changes : []);

const getFirstLine = (error: unknown) => getErrorMessage(error).replace(/\n.*/s, '');

const getChangeKey = ({ id }: Step, change: BasicChange) =>
  JSON.stringify([id, 'on' in change && change.on, getChangeFingerprint(change)]);

const findRepeats = ({ run, step }: Execution, changes: readonly BasicChange[]) =>
  changes.filter((change) => change.is !== 'file' && run.startedChanges.has(getChangeKey(step, change)));

/**
 * Applies changes in order. Every change of a run passes through here, including those of later passes and reruns.
 * @param reason - why the previous attempt failed, if it did
 */
async function applyChanges(execution: Execution, changes: readonly BasicChange[], reason?: string): Promise<void> {
  const { run, step, reportProgress, applied } = execution;
  await assertApproved(execution, changes);
  for (const change of findRepeats(execution, changes)) {
    const command = `\`${truncateCommand(describeChange(change))}\``;
    if (isUserCommand(change))
      throw new LabError(
        `${command} must run again, but lab runs your commands only once per run`,
        advise('run: ', labUp),
      );
    if (reason !== undefined || change.is === 'command')
      run.notify?.(`${step.title}: running ${command} again: ${reason ?? 'its effect is missing'}`);
  }
  execution.latest = changes;
  const isNewNotice = (notice?: Hint) =>
    notice && !applied.some((old) => 'notice' in old && String(old.notice) === String(notice));
  applied.push(...changes.filter((change) => change.is === 'command' && isNewNotice(change.notice)));
  const timeoutScale = await run.timeoutScale();
  for (const change of changes) {
    run.signal?.throwIfAborted();
    if (change.is !== 'wait') run.changeCount++;
    if (change.is === 'command' || change.is === 'act') run.startedChanges.add(getChangeKey(step, change));
    const host = run.hosts.host(('on' in change && change.on) || step.on);
    const interruption = run.interruption?.at === run.changeCount ? run.interruption : undefined;
    const options = { timeoutScale, interruption, signal: run.signal };
    await applyChange(change, host, reportProgress, options).catch((error: unknown) => {
      execution.changeError = error;
      throw error;
    });
  }
}

/**
 * Finds out what a failed attempt has left behind, and consults the retry policy.
 * @returns the changes for the next attempt, and the reason for it
 * @throws the step's error if there is to be no further attempt
 */
async function prepareRetry(execution: Execution, thrown: unknown, number: number) {
  const { run, step, reportProgress, applied, latest: changes } = execution;
  const waitPolicy = 'plan' in step ? step.waitPolicy : undefined;
  const lastResort = waitPolicy?.lastResort;
  const { error, hasReconnected, assessment } = await investigateFailure(execution, thrown);
  const pending = assessment && assessment.is !== 'failed' ? getPendingChanges(assessment) : undefined;
  const repeats = findRepeats(execution, pending ?? []);
  const hasFallenBack = lastResort && applied.includes(lastResort);
  const attempt = { number, error, hasReconnected, changes, pending, repeats, waitPolicy, hasFallenBack };
  const decision = run.signal?.aborted ? 'fail' : decideRetry(attempt);
  const reason = getFirstLine(error);
  if (decision === 'continue' && assessment) return { assessment, reason };
  if (decision === 'fall-back' && lastResort) {
    reportProgress(reason);
    for (const list of [execution.approved, applied]) list.push(lastResort);
    return { assessment: { is: 'change', changes: [lastResort] } as const, reason };
  }
  if ('plan' in step && changes.length > 0) {
    await attachDiagnostics(run, step, error);
    await cleanUp(run, step, error, reportProgress);
  }
  throw error;
}

/** Reassesses a step after a failed command. If a host was lost, waits for it and stops the step's command first. */
async function investigateFailure(
  execution: Execution,
  error: unknown,
): Promise<{ error: unknown; hasReconnected?: boolean; assessment?: StepAssessment }> {
  const { run, step, reportProgress } = execution;
  if (run.signal?.aborted) return { error };
  if (error === execution.changeError && error instanceof CommandFailedError && 'plan' in step && step.waitPolicy) {
    reportProgress(`${getFirstLine(error)}; checking whether the command took effect anyway`);
    const assessment = await assessStep(step, run.readContext);
    const isHostLost = assessment.is === 'failed' && assessment.error instanceof UnreachableError;
    return isHostLost ? investigateFailure(execution, assessment.error) : { error, assessment };
  }
  if (!(error instanceof UnreachableError)) return { error };
  const isLost = error instanceof CommandLostError;
  const recovery = awaitHostRecovery(run, error.host, step, reportProgress);
  // If the guest does not come back, the command that may still be running matters more than the reason.
  const isBack = await (isLost ? recovery.catch(() => false) : recovery);
  const ended = isLost && !run.signal?.aborted ? await error.stop(stopTimeoutMs) : undefined;
  if (!isBack || (isLost && !ended)) return { error: ended ?? error };
  return { error: ended ?? error, hasReconnected: true, assessment: await assessStep(step, run.readContext) };
}

/** Attaches a step's hint and diagnostics to its error, unless the host is unreachable. */
async function attachDiagnostics({ signal, readContext }: RunState, step: Step<Task>, error: unknown): Promise<void> {
  if (signal?.aborted || !(error instanceof LabError) || 'detail' in error || error instanceof UnreachableError) return;
  const readers = createStepReaders(step, readContext);
  const waitHint = error instanceof CommandFailedError ? await readWaitHint(step.waitPolicy, readers) : undefined;
  const detail = await collectStepDiagnostics(step.waitPolicy, readers);
  Object.assign(error.setHint(joinOptionalHints([error.advice, waitHint], '\n')), { detail });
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

async function runVerification(
  run: RunState,
  verification: Step<Verification>,
  reportProgress: ProgressCallback,
): Promise<Evidence> {
  const readers = createStepReaders(verification, run.readContext);
  const basis = await verification.basis(readers);
  const { hosts, broken, explain, journal } = run;
  const host = withAbortableHosts((name) => hosts.host(name), broken);
  let evidence = await verification.run(host, readers, reportProgress);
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
async function assertApproved({ run, step, approved }: Execution, changes: readonly BasicChange[]) {
  // A backup's name includes the edited file's digest, so any edit made since planning needs fresh approval.
  const approvedBackups = findManualEditOverwrites(approved).map((change) => change.manualEdit.backup);
  for (const change of findManualEditOverwrites(changes))
    if (!approvedBackups.includes(change.manualEdit.backup) && !(await run.approveOverwrite?.([change])))
      throw createManualEditError(change.manualEdit);
  const unapproved = describeDestructiveChanges(changes).find(
    (target) => !describeDestructiveChanges(approved).includes(target),
  );
  approved.push(...changes);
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
    advise(
      `to keep your changes, move them to lab.yaml; to overwrite the file and keep a backup at ${backup}, run: `,
      labCommand('up', '--yes'),
    ),
  );
}
